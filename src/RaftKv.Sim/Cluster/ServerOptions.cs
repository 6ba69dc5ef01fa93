using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>The options of a server, from the settings of its seed.</summary>
internal static class ServerOptions
{
    public static KvServerOptions Of(
        SeedConfiguration configuration, Member member, FirstStart firstStart, ValueMemory? memory) => new()
        {
            ClusterId = SimCluster.ClusterId,
            Address = member.Address,
            NodesReturn = configuration.Shards > 0,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions
                {
                    Id = member.Id,
                    ElectionTimeout = configuration.ElectionTimeout,
                    HeartbeatInterval = configuration.Raft.HeartbeatInterval,
                    // The faults of a seed are too short for real seconds. This is the ratio of etcd's flags.
                    Hiccup = configuration.ElectionTimeout * 2,
                    PreVote = (configuration.Raft.PreVoters >> member.Id.Value & 1) == 1,
                    CheckQuorum = (configuration.Raft.QuorumCheckers >> member.Id.Value & 1) == 1,
                    ElectionPriority = configuration.Raft.LowPriority == member.Id.Value
                    ? RaftOptions.HighestPriority - 2 : RaftOptions.HighestPriority,
                    LeaseReads = configuration.Raft.LeaseReads
                    && (configuration.Raft.WithoutLeases >> member.Id.Value & 1) == 0,
                    ClockDriftBound = configuration.Raft.ClockDriftPercent / 100.0,
                    MaxAppendBytes = configuration.Raft.MaxAppendBytes,
                    MaxInflightAppends = configuration.Raft.MaxInflightAppends,
                    MaxInflightBytes = configuration.Raft.MaxInflightBytes,
                    MaxUncommittedBytes = configuration.Raft.MaxUncommittedBytes,
                    SnapshotBytesPerSecond = configuration.Raft.SnapshotBytesPerSecond,
                    Sizes = configuration.Sizes,
                },
                FirstStart = firstStart,
                SnapshotEveryEntries = configuration.Storage.SnapshotEveryEntries,
                SnapshotLogPercent = configuration.Storage.SnapshotLogPercent,
                TrailingEntries = configuration.Storage.TrailingEntries,
            },
            Storage = new StorageOptions
            {
                SegmentBytes = configuration.Storage.SegmentBytes,
                SnapshotChunkBytes = configuration.Storage.SnapshotChunkBytes,
                Sizes = configuration.Sizes,
            },
            Rpc = new RpcOptions { Sizes = configuration.Sizes },
            KeyValue = configuration.Storage.OptionsOf(member.Id) with
            {
                ValueMemory = memory,
                Sizes = configuration.Sizes,
                Memory = configuration switch
                {
                    { Operator.Grows: true } => new MemoryAccount(OperatorSettings.GrownHeapBytes),
                    // Only a heap with a limit can be full.
                    { ClusterFaults.FullHeapEvery.Ticks: > 0 } => new MemoryAccount(1 << 30),
                    _ => null,
                },
            },
        };

    /// <summary>Lowers the limits of the port, so that a small flood reaches them.</summary>
    public static KvServerOptions WithSmallPort(KvServerOptions options) => options with
    {
        Rpc = options.Rpc with
        {
            MaxConnections = Math.Min(options.Rpc.MaxConnections, 12),
            // The default limits of a request need a little over 2 MiB.
            MaxBodyBytes = 2_400_000,
            MaxBufferedBytes = 10_000_000,
        },
    };
}
