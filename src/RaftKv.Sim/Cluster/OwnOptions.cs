using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Cluster;

/// <summary>Draws the options of one start of a server, as in a rolling change. Each is often the seed's.</summary>
internal sealed class OwnOptions(SeedConfiguration seed, IDecisions choose)
{
    private readonly SeedChoices _general = new(seed.ElectionTimeout);

    public KvServerOptions Draw(KvServerOptions usual) => usual with
    {
        Replica = Draw(usual.Replica),
        Storage = usual.Storage with
        {
            SegmentBytes = choose.One(_general.SegmentKilobytes) * 1024,
            SnapshotChunkBytes = Either(usual.Storage.SnapshotChunkBytes, 1000, 64 * 1024),
        },
        Rpc = Draw(usual.Rpc),
        KeyValue = usual.KeyValue with
        {
            Store = (KvStoreKind)choose.Choose("store", 2),
            Limits = DrawLimits(usual.Replica.Raft.Id),
        },
    };

    private ReplicaOptions Draw(ReplicaOptions usual) => usual with
    {
        Raft = DrawFlow(DrawSwitches(DrawTimes(usual.Raft))),
        SnapshotEveryEntries = Either(usual.SnapshotEveryEntries, 10, 150),
        SnapshotEveryBytes = Either(usual.SnapshotEveryBytes, 4_000),
        SnapshotLogPercent = Either(usual.SnapshotLogPercent, _general.SnapshotLogPercent),
        TrailingEntries = Either(usual.TrailingEntries, _general.TrailingEntries),
        TrailingBytes = Either(usual.TrailingBytes, 10_000),
        MaxLogBytes = Either(usual.MaxLogBytes, 20_000),
    };

    private RaftOptions DrawTimes(RaftOptions usual)
    {
        // Mostly leases depend on a wide difference, and elections take their time from the run.
        var factor = seed.Kind is SeedKind.ReadLeases or SeedKind.Refusals ? Either(1, 3) : Either(1.0, 1.5, 2);
        return usual with
        {
            ElectionTimeout = usual.ElectionTimeout * factor,
            // Every heartbeat must suit the shortest time-out, as the manual demands.
            HeartbeatInterval = Either(usual.HeartbeatInterval, usual.ElectionTimeout / 3),
            ClockDriftBound = usual.ClockDriftBound + Either(0, 0, 0.1),
        };
    }

    private RaftOptions DrawSwitches(RaftOptions usual)
    {
        // Only pre-votes and CheckQuorum keep a server that is removed or cut off from disturbing.
        var hasOutsiders = !seed.HasFixedMembers() || seed.Etcd is not null || seed.Shards > 0
            || seed.ClusterFaults.LosesLinksForGood;
        var checksQuorum = hasOutsiders ? usual.CheckQuorum : choose.Choose("check quorum", 5) > 0;
        return usual with
        {
            PreVote = seed.Raft.PreVoters == AllServers || Often(choose, "pre-vote"),
            CheckQuorum = checksQuorum,
            LeaseReads = seed.Raft.LeaseReads && checksQuorum && choose.Choose("leases", 6) > 0,
            ElectionPriority = Either(usual.ElectionPriority, RaftOptions.HighestPriority),
        };
    }

    private RaftOptions DrawFlow(RaftOptions usual) => usual with
    {
        MaxAppendBytes = Either(usual.MaxAppendBytes, _general.AppendBytes),
        MaxInflightAppends = Either(usual.MaxInflightAppends, _general.InflightAppends),
        MaxInflightBytes = Either(usual.MaxInflightBytes, 200, 1 << 20),
        MaxUncommittedBytes = Either(usual.MaxUncommittedBytes, 1000, 1 << 20),
        MaxWaitingReads = Either(usual.MaxWaitingReads, 4, 100),
        SnapshotBytesPerSecond = Either(usual.SnapshotBytesPerSecond, 0),
    };

    private RpcOptions Draw(RpcOptions usual) => usual with
    {
        ConnectTimeout = usual.ConnectTimeout * Either(1, 0.5, 2),
        MinBackoff = usual.MinBackoff * Either(1, 0.5, 2),
        MaxBackoff = usual.MaxBackoff * Either(1, 0.25),
        MaxWaitingBytes = Either(usual.MaxWaitingBytes, 200),
        MaxRequestsInFlight = Either(usual.MaxRequestsInFlight, FewRequests(usual)),
    };

    /// <summary>A Clerk's watches can fill a limit below its own, and its other calls then miss a deadline.</summary>
    private int FewRequests(RpcOptions usual) =>
        seed.Operations is { IsFaultFree: true } ? usual.MaxRequestsInFlight : 8;

    /// <summary>Draws one of the two sets of limits that the seed's oracle knows.</summary>
    private KvLimits DrawLimits(NodeId server)
    {
        var isUnlike = seed.Storage.UnlikeServers != 0 && Often(choose, "unlike limits");
        return (seed.Storage with { UnlikeServers = isUnlike ? AllServers : 0 }).OptionsOf(server).Limits;
    }

    private T Either<T>(T usual, params ReadOnlySpan<T> others) =>
        Often(choose, "usual option") ? usual : Pick(choose, "other option", others);
}
