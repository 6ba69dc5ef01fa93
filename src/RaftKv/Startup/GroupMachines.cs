using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>Creates and owns the state machines of a hosted node. Use it on the node's loop only.</summary>
internal sealed class GroupMachines<TResult>(Func<GroupId, NodePlatform, IReplicaMachine<TResult>> create)
{
    private readonly Queue<IReplicaMachine<TResult>> _created = [];

    // A start that fails and a host that stops may both wait for these.
    private readonly List<Task> _releases = [];

    /// <summary>Creates an observer for the replica of a group.</summary>
    public Func<GroupId, ReplicaObserver>? Observer { get; init; }

    /// <summary>Called when the replica of a group has started, before it does anything.</summary>
    public Action<GroupId, IReplica>? Started { get; init; }

    /// <summary>Creates a machine in its initial state.</summary>
    public IReplicaMachine<TResult> Create(GroupId group, NodePlatform platform)
    {
        var machine = create(group, platform);
        _created.Enqueue(machine);
        return machine;
    }

    /// <summary>Disposes all machines, each after its running call. Their replicas must have stopped.</summary>
    public async Task ReleaseAsync()
    {
        // All begin at once, so that a call which hangs keeps no other machine open.
        while (_created.TryDequeue(out var machine))
            _releases.Add(machine.ReleaseAsync());
        foreach (var release in _releases.ToArray())
            await release;
    }
}
