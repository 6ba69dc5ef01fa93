using System.Text.Json.Serialization;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Settings;

/// <summary>The faults that only a Raft cluster has. By default there are none.</summary>
internal sealed record ClusterFaultSettings
{
    /// <summary>The moments at which faults strike; see <see cref="Faults.AimedFaults"/>.</summary>
    public Moment AimedAt { get; init; }

    /// <summary>How rare <see cref="Faults.WaitFaults"/> are: they hit one in so many new waits. 0: none.</summary>
    public int WaitsPerFault { get; init; }

    /// <summary>True for <see cref="Faults.PairFaults"/>.</summary>
    public bool AimsAtPairs { get; init; }

    /// <summary>Whether a few milliseconds may pass between two slices; see <see cref="Faults.TurnStalls"/>.</summary>
    public bool TurnsTakeTime { get; init; }

    /// <summary>Mean time between long <see cref="Faults.TurnStalls"/>; zero: none.</summary>
    public TimeSpan StallsEvery { get; init; }

    /// <summary>Above 0 if founders may run the last release; see <see cref="Faults.Upgrades"/>.</summary>
    public int UpgradesFrom { get; init; }

    /// <summary>Mean time between slow links; zero: none.</summary>
    public TimeSpan SlowLinkEvery { get; init; }

    /// <summary>True for long hangs without other faults, in saved schedules.</summary>
    public bool OnlyDisksHang { get; init; }

    /// <summary>Mean time until one server loses its disk for good; zero: never.</summary>
    public TimeSpan DiskLossAfter { get; init; }

    /// <summary>Whether that disk only has a damaged log then.</summary>
    public bool DamagesLog { get; init; }

    /// <summary>Whether the leader restarts soon after a disk is lost.</summary>
    public bool LosesLeaderWithDisk { get; init; }

    /// <summary>
    /// The percentage of leaders that a fault hits moments after their election. It hits the others later. 0: no leader
    /// faults.
    /// </summary>
    public int LeaderFaultPercent { get; init; }

    /// <summary>
    /// The percentage of leaders that are cut off right after their election, until the next one is; 0: none.
    /// </summary>
    public int RivalPercent { get; init; }

    /// <summary>
    /// True if replies to a leader are held back until it leads again. There are no other faults.
    /// </summary>
    public bool HoldsReplies { get; init; }

    /// <summary>
    /// True if all machines stand still for weeks. Soon after that, a count of milliseconds in 32 bits overflows.
    /// </summary>
    public bool StandsStill { get; init; }

    /// <summary>
    /// True if some links stay down after the other faults. A majority of the servers is connected, and must serve
    /// clients.
    /// </summary>
    public bool LosesLinksForGood { get; init; }

    /// <summary>True if each new leader gets the slowest clock that is allowed, and its voters the fastest.</summary>
    public bool StretchesEveryLease { get; init; }

    /// <summary>True for <see cref="Faults.RefusalFaults"/>. There are no other faults.</summary>
    public bool RefusesConnections { get; init; }

    /// <summary>True for <see cref="Faults.SlowConnectFaults"/>.</summary>
    public bool ConnectsSlowly { get; init; }

    /// <summary>Mean time between <see cref="Faults.SilentProxyFaults"/>; zero: the Clerks have no proxy.</summary>
    public TimeSpan SilentProxyEvery { get; init; }

    /// <summary>Mean time between transfers of leadership and orderly shutdowns; zero: none.</summary>
    public TimeSpan TransferEvery { get; init; }

    /// <summary>Mean time between the connections of <see cref="Faults.StrangerFaults"/>; zero: none.</summary>
    public TimeSpan StrangerEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.LongTurnFaults"/>; zero: none.</summary>
    public TimeSpan LongTurnsEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.LateApplyFaults"/>; zero: none.</summary>
    public TimeSpan LateApplyEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.SlowReadFaults"/>; zero: none.</summary>
    public TimeSpan SlowReadsEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.FullHeapFaults"/>; zero: none.</summary>
    public TimeSpan FullHeapEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.PoorLinkFaults"/>; zero: none.</summary>
    public TimeSpan PoorLinkEvery { get; init; }

    /// <summary>The additional latency between one server and the others, also after the faults.</summary>
    public TimeSpan FarLatency { get; init; }

    /// <summary>Whether a further server joins at the beginning, and stays a learner.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasLearner { get; init; }

    /// <summary>Gives the disks a <see cref="Cluster.DiskSize"/> until the faults end; 0: they are endless.</summary>
    public int SpareDiskBytes { get; init; }

    /// <summary>Mean time between <see cref="Faults.BackupRequests"/>; zero: none.</summary>
    public TimeSpan BackupEvery { get; init; }

    /// <summary>Mean time between changes of membership; zero: none.</summary>
    public TimeSpan MembershipEvery { get; init; }

    /// <summary>Whether any kind of change may hit any member, also the one at which a call waits.</summary>
    public bool ChangesAnyMember { get; init; }

    /// <summary>True for <see cref="Faults.BareMajority"/>.</summary>
    public bool RepairsBareMajority { get; init; }

    /// <summary>Whether the <see cref="Faults.ReadProbes"/> ask all servers right after each election.</summary>
    public bool ProbesNewLeaders { get; init; }

    /// <summary>How rare <see cref="Faults.FileCrashFaults"/> are: one in so many new changes. 0: none.</summary>
    public int FileChangesPerCrash { get; init; }

    /// <summary>Mean time between <see cref="Faults.LateSnapshotFaults"/>; zero: none.</summary>
    public TimeSpan LateSnapshotEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.AbsenceFaults"/>; zero: none.</summary>
    public TimeSpan AbsenceEvery { get; init; }

    /// <summary>True for <see cref="Faults.SnapshotEchoFaults"/>.</summary>
    public bool EchoesSnapshots { get; init; }
}
