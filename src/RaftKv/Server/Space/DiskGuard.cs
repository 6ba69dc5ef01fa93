using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Tells the leader of a store whether the voters' disks let it grow. Before it refuses a write, it gives up history,
/// if that makes room and the clients do not compact it themselves.
/// </summary>
internal sealed class DiskGuard(IReplica replica, KvStateMachine machine, DiskManager space)
{
    /// <summary>Each step leaves this part of the history, because a step costs the writers a wait.</summary>
    private const int KeptPartOfHistory = 4;

    /// <summary>Twice the history takes as much again in two snapshots. The rest keeps the limit steady.</summary>
    private const int SurplusForLongerHistory = 4;

    /// <summary>A cut takes a round to reach all shards, one to free its space, and one to be reported.</summary>
    private const int RoundsOfCut = 3;

    private bool _hasWriteForCut;

    /// <summary>The rounds for which writes still wait for the effect of the last cut.</summary>
    private int _roundsOfCutLeft;

    /// <summary>The most history that the disks hold; <see langword="null"/> if they have not been short.</summary>
    public long? HistoryLimitBytes { get; private set; }

    /// <summary>Whether the store refuses to grow, as far as this member knows.</summary>
    public bool IsFull => !IsClass && space.Voters.LackOfGroup(replica) is { } bytes && !CutFrees(bytes);

    /// <summary>Nobody knows which calls of a class add data, so they all wait for space.</summary>
    private bool IsClass => machine.State.Class.IsUsed;

    /// <summary>Adds what the leader knows of the disks. A write that waits for a cut asks for it.</summary>
    public WriteFacts Describe(KvRequest request, in WriteFacts write)
    {
        if (space.Voters.Judge(replica.Raft) is not { } verdict)
            return write;
        // Without a snapshot, deletions and renewals would fill the log, until it has no room for the cut either.
        var needsSpace = write.Cost.QuotaBytes > 0 || verdict.Log != LogShortage.None || replica.Disk.Wait is not null;
        var waitsForCut = needsSpace && CallsForCut(verdict);
        _hasWriteForCut |= waitsForCut && write.FullHeap is null;
        return write with
        {
            Disks = verdict,
            AwaitsCut = waitsForCut || _roundsOfCutLeft > 0,
            HasNoSpaceAlarm = machine.Alarms.Has(KvAlarmKind.NoSpace),
            OpensSession = request.Operation == KvOperation.OpenSession && !IsClass,
        };
    }

    /// <summary>Counts a write from its proposal on.</summary>
    public void Reserve(long bytes) => space.Voters.Admit(bytes);

    /// <summary>Notes that a write has its outcome.</summary>
    public void Release(long bytes) => space.Voters.End(bytes);

    /// <summary>Asks for a cut if a write has waited for one in this round, and the shortage has not passed.</summary>
    public void AskForCutIfNeeded()
    {
        var isNeeded = _hasWriteForCut && replica.Raft.Role == Role.Leader
            && space.Voters.Judge(replica.Raft) is { } verdict && CallsForCut(verdict);
        _hasWriteForCut = false;
        _roundsOfCutLeft = isNeeded ? RoundsOfCut : Math.Max(0, _roundsOfCutLeft - 1);
        if (isNeeded)
            space.AskForCut();
    }

    /// <summary>Adapts the limit of the history to the disks. Call it at the end of each round.</summary>
    /// <returns>Whether it has lowered the limit.</returns>
    public bool LimitHistory()
    {
        var raft = replica.Raft;
        if (raft.Role == Role.Leader && space.IsCutWanted(raft) && replica.Owner.CompactableBytes is > 0 and var bytes)
        {
            HistoryLimitBytes = Math.Max(1, bytes / KeptPartOfHistory);
            return true;
        }

        // A former leader raises its limit, too. Otherwise it would cut the history when it is elected again.
        if (HistoryLimitBytes is { } limit && space.Voters.SurplusOfMajority(raft) is var surplus
            && surplus - space.Account.Balance.ReserveBytes > SurplusForLongerHistory * limit)
            HistoryLimitBytes = 2 * limit;
        return false;
    }

    /// <summary>A stuck voter may stay so, and a cut may let the others go on without it.</summary>
    private bool CallsForCut(in DiskVerdict verdict) => CutEnds(verdict)
        || (space.Voters.Judge(replica.Raft, awaitsStuck: false) is { } withoutStuck && CutEnds(withoutStuck));

    private bool CutEnds(in DiskVerdict verdict)
    {
        // A passing shortage costs no history, unless the disks limit it already.
        var enough = HistoryLimitBytes < 2 * machine.HistoryBytes ? DiskShortage.Recent : DiskShortage.Lasting;
        return verdict.Shortage >= enough && verdict.Log != LogShortage.Full && CutFrees(verdict.LackingBytes);
    }

    private bool CutFrees(long bytes) => space.CompactableBytes > Math.Max(bytes, space.Account.Balance.FloorBytes);
}
