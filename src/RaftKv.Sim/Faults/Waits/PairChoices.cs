using RaftKv.Scheduling;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Leans the aim towards the pairs that seldom meet by chance. The weights are constants, taken from the table of
/// <c>coverage</c>, so a seed depends on no other seed.
/// </summary>
internal static class PairChoices
{
    /// <summary>The nth wait of a kind in a run is hit once in n times this many.</summary>
    public static int OddsOf(WaitKind wait) => wait switch
    {
        // These are open so often that random faults meet them, too.
        WaitKind.LogFlush or WaitKind.Proposal or WaitKind.ReadBarrier or WaitKind.Configuration
            or WaitKind.SnapshotSave or WaitKind.SnapshotSend or WaitKind.Transfer => 20,
        WaitKind.ApplyShare or WaitKind.IdleWatch or WaitKind.UntakenResponse or WaitKind.CongestedConnection => 8,
        WaitKind.WriteView or WaitKind.Failover or WaitKind.PartialCommand or WaitKind.WatchShare
            or WaitKind.LongReadShare or WaitKind.ReadShare or WaitKind.SnapshotReceive or WaitKind.SnapshotRestore
            or WaitKind.DiskReclaim => 3,
        _ => 1,
    };

    /// <summary>The weight of an interruption. It is high if few seeds can have it, or if it seldom arrives.</summary>
    public static int WeightOf(InterruptionKind interruption) => interruption switch
    {
        InterruptionKind.PowerLoss => 1,
        InterruptionKind.LostCaller or InterruptionKind.Deposal => 2,
        InterruptionKind.Members or InterruptionKind.FullDisk or InterruptionKind.Compaction => 3,
        InterruptionKind.Snapshot or InterruptionKind.FullMemory => 6,
        _ => 12,
    };

    /// <summary>Whether holding a wait would also hold back the entry that brings the interruption.</summary>
    public static bool Blocks(WaitKind wait, InterruptionKind interruption) =>
        (NeedsApplying(wait) || wait is WaitKind.SnapshotRestore or WaitKind.ClassWorker)
        && interruption is InterruptionKind.Compaction or InterruptionKind.Permissions or InterruptionKind.Upgrade;

    /// <summary>The share without which a wait cannot end; null if it needs none.</summary>
    public static TurnShare? ShareOf(WaitKind wait, TurnBudget turns) => wait switch
    {
        _ when NeedsApplying(wait) => turns.Applying,
        WaitKind.ReadShare => turns.Reads,
        WaitKind.ReadPermit or WaitKind.PausedRead or WaitKind.LongReadShare or WaitKind.PinnedHistory =>
            turns.LongReads,
        WaitKind.WatchShare or WaitKind.PartialRevision => turns.Watches,
        _ => null,
    };

    /// <summary>Whether a wait lasts as long as the disk takes.</summary>
    public static bool NeedsDisk(WaitKind wait) =>
        wait is WaitKind.PacedProposal or WaitKind.DiskReclaim or WaitKind.SnapshotSave or WaitKind.SnapshotReceive;

    private static bool NeedsApplying(WaitKind wait) => wait is WaitKind.Proposal or WaitKind.WriteView
        or WaitKind.ApplyShare or WaitKind.PartialCommand or WaitKind.HistoryCleanup;
}
