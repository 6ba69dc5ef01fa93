using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>The operator's options for a <see cref="StoreNode"/> or a <see cref="MachineNode{TResult}"/>.</summary>
/// <param name="Server">The options of the server. The data decides whether it has shards.</param>
/// <param name="Directory">The name of the data directory, for messages.</param>
/// <param name="Failed">Called when a fault has stopped a replica. Then the process must end.</param>
internal sealed record StoreNodeOptions(KvServerOptions Server, string Directory, Action<Exception> Failed)
{
    /// <summary>The number of shards; see <see cref="StoreLayout"/>.</summary>
    public int Shards { get; init; }

    /// <summary>The number of groups of a user's state machine; 0: the node has a store.</summary>
    public int MachineGroups { get; init; }

    /// <summary>Whether the node runs in the host of a user's program, so that advice names its settings.</summary>
    public bool IsHosted { get; init; }

    /// <summary>The .NET of a user's class or state machine; <see langword="null"/> for a plain store.</summary>
    public RuntimeOptions? Runtime { get; init; }

    /// <summary>The members that the options name.</summary>
    public IReadOnlyList<Member> Members { get; init; } = [];

    /// <summary>Whether the node serves etcd's API, which needs a store without shards.</summary>
    public bool HasEtcdPort { get; init; }

    /// <summary>
    /// Lets the node found or join a cluster as etcd does; <see langword="null"/>: the options name its id.
    /// </summary>
    public MemberPlan? Plan { get; init; }

    /// <summary>Called with the node's id before it asks the other members to replace its damaged data.</summary>
    public Action<NodeId, IOException>? Repairing { get; init; }

    /// <summary>Creates an observer for the replica of a group.</summary>
    public Func<GroupId, KvStateMachine, ReplicaObserver>? Observer { get; init; }

    /// <summary>Called when the server of a group has started, before it does anything.</summary>
    public Action<KvServer>? Started { get; init; }

    /// <summary>The settings and commands that a message about lost or damaged data names.</summary>
    public MemberAdvice Advice => Shards > 0 ? MemberAdvice.ForShards
        : IsHosted || Server.KeyValue.Class is not null ? MemberAdvice.ForClass
        : Plan?.Advice ?? MemberAdvice.ForServe;

    /// <summary>Writes the first configuration of all groups of a node without shards.</summary>
    public Task FoundAsync(NodeId self, Configuration founders, IDisk disk) => ClusterFounding.WriteAsync(
        Server.ClusterId, self, founders, Server.Storage, disk, shards: 0, groups: Math.Max(1, MachineGroups));
}
