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

    /// <summary>Judges a request on the leader.</summary>
    /// <param name="request">The request.</param>
    /// <param name="bytes">What it adds; 0 for the requests that a full store accepts.</param>
    /// <returns>The answer and the node without space; <see langword="null"/> if the request may go on.</returns>
    public (DiskAnswer Answer, NodeId Member)? Judge(KvRequest request, long bytes)
    {
        if (space.Voters.Judge(replica.Raft) is not { } verdict)
            return null;
        // Without a snapshot, deletions and renewals would fill the log, until it has no room for the cut either.
        var needsSpace = bytes > 0 || verdict.Log != LogShortage.None || replica.Disk.Wait is not null;
        var waitsForCut = needsSpace && CallsForCut(verdict);
        _hasWriteForCut |= waitsForCut;
        var isFinal = verdict.Shortage == DiskShortage.Lasting && !waitsForCut && _roundsOfCutLeft == 0;
        if (bytes > 0)
        {
            var refusal = verdict.CanLogRefusal ? DiskAnswer.RefuseInLog : DiskAnswer.RefuseAtOnce;
            return (isFinal || machine.Alarms.Has(KvAlarmKind.NoSpace) ? refusal : DiskAnswer.Wait, verdict.Member);
        }

        // The first write of a client waits for its session, and would never learn why.
        var opensSession = request.Operation == KvOperation.OpenSession && !IsClass;
        if (!opensSession || !isFinal)
            return null;
        if (verdict.Log == LogShortage.Full)
            return (DiskAnswer.RefuseAtOnce, verdict.Member);
        // The retries of an entry in the log are not judged again, so it stays out until the absent voter returns.
        return verdict.CanCommit ? null : (DiskAnswer.Wait, verdict.Member);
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

/// <summary>The answer to a request for which the disks have no space.</summary>
internal enum DiskAnswer
{
    /// <summary>The space may come back, so the client repeats the request.</summary>
    Wait,

    /// <summary>A short command takes its place in the log. So the refusal holds for all of its attempts.</summary>
    RefuseInLog,

    /// <summary>
    /// The logs keep their last space for deletions and renewals, so only this attempt is refused. The client gives up
    /// if it knows that no other attempt can be applied.
    /// </summary>
    RefuseAtOnce,
}
