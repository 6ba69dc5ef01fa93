using RaftKv.Consensus;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// The settings of <c>bench</c>: 5 nodes, 4 Clerks and 20 s. Each fault occurs in half of the seeds. Its rate is fixed
/// here, so that figures stay comparable when sweeps become harsher.
/// </summary>
internal static class Benchmarks
{
    private static readonly RaftOptions _defaults = new() { Id = new NodeId(1) };

    private static readonly SeedChoices _common = new(TimeSpan.FromMilliseconds(400))
    {
        Nodes = [5],
        Duration = [50],
        Heartbeats = [4],
        Clerks = [4],
        Callers = [1],
        AttemptTimeout = [2],
        OperationTimeoutMs = [0],
        SnapshotEveryEntries = [10, 40, 150, 1_000_000],
        SegmentKilobytes = [8, 16, 64],
        HistoryBytes = [1 << 26],
        ValuesOnDisk = [0],
        Faults = FaultChoices.Links with
        {
            PartitionEvery = [0, 5],
            CrashEvery = [0, 5],
            PauseEvery = [0, 7.5],
            DiskErrorEvery = [0, 10],
        },
    };

    /// <summary>Draws about 400 gets, puts and appends, with Raft's default options.</summary>
    public static SeedConfiguration Plain(IDecisions choose) => (_common with
    {
        ThinkTime = [0.3125],
        Mix = new WorkloadMix { Gets = 35, Appends = 30 },
        ReadProbeEvery = [0],
        LogReadPercent = [0],
        AnyServerPercent = [0],
        StaleReadPercent = [0],
        LongValuePercent = [0],
        LowPriority = [0],
        PreVoters = [AllServers],
        QuorumCheckers = [AllServers],
        LeaseReads = [false],
        AppendBytes = [_defaults.MaxAppendBytes],
        InflightAppends = [_defaults.MaxInflightAppends],
        InflightBytes = [(int)_defaults.MaxInflightBytes],
        UncommittedBytes = [(int)_defaults.MaxUncommittedBytes],
        SnapshotRate = [0],
        Limits = new(),
        UnlikeServers = [0],
    }).Draw(choose);

    /// <summary>Draws more faults and options. Leader faults and short sessions would only make Clerks wait.</summary>
    public static SeedConfiguration Harsh(IDecisions choose) => (_common with
    {
        ThinkTime = [0.2],
        PastPercent = [0],
        LeasePercent = [0],
        ReadProbeEvery = [0, 2.5, 2.5, 2.5],
        Limits = new() { ValueBytes = _common.Limits.ValueBytes, SessionSeconds = [10] },
        Faults = _common.Faults with
        {
            DiskHangEvery = [0, 10],
            SlowLinkEvery = [0, 5],
            TransferEvery = [0, 5],
            MembershipEvery = [0, 5],
            DiskLossAfter = OneIn(8, 2.5, 7.5),
        },
    }).Draw(choose);
}
