using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Rigs;

/// <summary>A host of a lab. Each start runs a replica of a new state machine on the same disk.</summary>
internal sealed class LabHost<TMachine, TResult>
    where TMachine : class, IStateMachine<TResult>, new()
{
    private readonly SimWorld _world;
    private readonly KvServerOptions _options;
    private readonly Func<TMachine, ReplicaChecks> _observe;
    private (Replica<TResult> Replica, TMachine Machine, NodeLoop Loop)? _started;

    public LabHost(SimWorld world, KvServerOptions options, Func<TMachine, ReplicaChecks> observe)
    {
        _world = world;
        _options = options;
        _observe = observe;
        Host = world.AddNode(options.Address, platform => _ = BootAsync(platform));
    }

    public SimNode Host { get; }

    /// <summary>The replica; null while it is down or recovers.</summary>
    public Replica<TResult>? Replica => IsServing ? _started!.Value.Replica : null;

    /// <summary>The state machine; null while the replica is down or recovers.</summary>
    public TMachine? Machine => IsServing ? _started!.Value.Machine : null;

    /// <summary>Gets a fault that stops the replica or keeps it from starting; null: a fault fails the test.</summary>
    public Action<Exception>? Faulted { get; set; }

    private bool IsServing => _started is { Loop.IsStopped: false, Replica.IsStopped: false };

    private async Task BootAsync(NodePlatform platform)
    {
        try
        {
            var machine = new TMachine();
            var observer = _observe(machine);
            var replica = await LabCluster.StartAsync(_options, platform, machine, observer);
            if (platform.Loop.IsStopped)
                return;
            replica.Failed += failure => Fail(platform, failure);
            observer.Started(replica.Raft);
            _started = (replica, machine, platform.Loop);
        }
        catch (Exception failure)
        {
            Fail(platform, failure);
        }
    }

    private void Fail(NodePlatform platform, Exception failure)
    {
        if (Faulted is not null)
            Faulted(failure);
        else
            _world.Scheduler.Fail((SimLoop)platform.Loop, failure);
    }
}
