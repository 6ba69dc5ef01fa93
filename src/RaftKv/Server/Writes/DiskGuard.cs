using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Tells the leader of a store whether the voters' disks let it grow. Before it refuses a write, it gives up history,
/// unless the clients compact that themselves.
/// </summary>
internal sealed class DiskGuard(
    Raft raft, KvStateMachine machine, VoterDisks voters, DiskAccount account, LiveSettings settings)
{
    /// <summary>Each step leaves this part of the history, because a step costs the writers a wait.</summary>
    private const int KeptPartOfHistory = 4;

    /// <summary>Twice the history takes as much again in two snapshots. The rest keeps the limit steady.</summary>
    private const int SurplusForLongerHistory = 4;

    /// <summary>The most history that the disks hold; <see langword="null"/> if they have not been short.</summary>
    public long? HistoryLimitBytes { get; private set; }

    /// <summary>Whether a refusal may enter the log. The last space is for deletions and renewals.</summary>
    private bool HasRoomForRefusals =>
        account.IsAmple || (account.Balance is var balance && balance.LogSpaceBytes > balance.UnitBytes);

    private bool MayShortenHistory => !machine.HistoryCounts && machine.CompactableBytes > account.Balance.FloorBytes;

    /// <summary>Estimates the bytes that a request adds; 0 for the requests that a full store accepts.</summary>
    public long CostOf(KvRequest request) => settings.IsController ? 0 : KvAlarms.CostOf(request);

    /// <summary>Judges a request that has a cost.</summary>
    /// <returns>
    /// <see langword="null"/> if it may go on. Otherwise the node without space, and whether the answer is final.
    /// </returns>
    public (NodeId Member, bool IsFinal)? Judge()
    {
        if (voters.Judge(raft) is not var (member, shortage))
            return null;
        var isFull = (shortage == DiskShortage.Lasting && !MayShortenHistory)
            || machine.Alarms.Has(KvAlarmKind.NoSpace);
        return (member, isFull && HasRoomForRefusals);
    }

    /// <summary>Counts a write from its proposal on.</summary>
    public void Reserve(long bytes) => voters.Admit(bytes);

    /// <summary>Notes that a write has its outcome.</summary>
    public void Release(long bytes) => voters.End(bytes);

    /// <summary>Adapts the limit of the history to the disks. Call it once in each round.</summary>
    /// <returns>Whether it has lowered the limit.</returns>
    public bool LimitHistory()
    {
        if (raft.Role != Role.Leader)
            return false;
        // A passing shortage costs no history, unless the disks limit it already.
        var enough = HistoryLimitBytes < 2 * machine.HistoryBytes ? DiskShortage.Recent : DiskShortage.Lasting;
        if (voters.Judge(raft)?.Shortage >= enough && MayShortenHistory)
        {
            HistoryLimitBytes = Math.Max(1, machine.CompactableBytes / KeptPartOfHistory);
            return true;
        }

        if (HistoryLimitBytes is { } limit && voters.SurplusOfMajority(raft) is var surplus
            && surplus - account.Balance.ReserveBytes > SurplusForLongerHistory * limit)
            HistoryLimitBytes = 2 * limit;
        return false;
    }
}
