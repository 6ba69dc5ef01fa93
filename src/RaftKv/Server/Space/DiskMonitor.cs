using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Says whether a node's own disk is short of space: to the operator, and for the other nodes.</summary>
/// <param name="self">The node.</param>
/// <param name="replicas">Its replicas.</param>
/// <param name="account">The account of its disk.</param>
/// <param name="log">Gets each change of the shortage.</param>
/// <param name="hasShards">Whether the store has shards, which have no command to compact.</param>
internal sealed partial class DiskMonitor(
    NodeId self, IEnumerable<IReplica> replicas, DiskAccount account, ILogger log, bool hasShards)
{
    /// <summary>
    /// A shortage lasts if the free space has been steady for so many rounds. With etcd's default timeouts, the refusal
    /// must come within the five seconds of a request.
    /// </summary>
    public const int SteadyRounds = 4;

    /// <summary>It also lasts after so many rounds, however busy another program is.</summary>
    private const int MostRecentRounds = 30;

    private const string NoRoomToGrow = "its disk has no room for more data beside the next snapshot. Enlarge the disk";

    private const string NoRoomForLog = "the disk of its log has no room for more entries. Enlarge that disk";

    private bool _isLasting;
    private string? _logged;

    // The rounds of the present shortage in which the node could not help itself, and the free space in the last one.
    private (int Rounds, int SteadyRounds, long FreeBytes) _shortage;

    /// <summary>The data directory's disk in the last round; <see langword="null"/>: unknown. For any thread.</summary>
    public DiskSpace? Data { get; private set; }

    /// <summary>The same for the log, if it has a disk of its own.</summary>
    public DiskSpace? Log { get; private set; }

    /// <summary>See <see cref="DiskReport.SurplusBytes"/>. A voter that waits for space has none.</summary>
    public long SurplusBytes =>
        Math.Min(account.Balance.SurplusBytes, FindWait(IsVoter) is null ? long.MaxValue : 0);

    /// <summary>Whether the node lacks space, and for how long.</summary>
    public DiskShortage Shortage =>
        SurplusBytes > 0 ? DiskShortage.None
        : IsReclaiming ? DiskShortage.Reclaiming
        : _isLasting ? DiskShortage.Lasting
        : DiskShortage.Recent;

    /// <summary>Whether the shortage lasts, or will after the next round.</summary>
    public bool IsAboutToLast => _isLasting || _shortage.SteadyRounds >= SteadyRounds - 1;

    /// <summary>Says which disk has no room to grow; <see langword="null"/> if the node can still make some.</summary>
    public string? LackOfRoom => _isLasting || Shortage >= DiskShortage.Recent ? LastingProblem : null;

    /// <summary>Says what lacks space, whether or not the node waits; <see langword="null"/> if nothing does.</summary>
    public string? Problem => FaultOf(static _ => true) ?? (_isLasting ? LastingProblem : null);

    /// <summary>Whether the log is full for good, and not only until a snapshot has ended.</summary>
    public bool IsLogFull => account.IsLogWaiting
        || (!account.IsAmple && account.Balance is { Files: { ClaimedBytes: 0, ReplacedBytes: 0 } } balance
            && balance.LogSpaceBytes < 2 * balance.FloorBytes);

    /// <summary>Whether a round has anything to do. A lone node without a known disk seldom has.</summary>
    public bool NeedsRounds => (Data ?? Log) is not null || _logged is not null || account.IsLogWaiting
        || Replicas.Any(replica => replica.Disk.NeedsRounds) || IsReclaiming;

    private string LastingProblem =>
        account.Balance.LogSurplusBytes <= 0 ? NoRoomForLog : $"{NoRoomToGrow}, or {WayToShrink}";

    private string WayToShrink => hasShards ? "delete keys"
        : Replicas.Any(replica => replica.Owner.HasKeys) ? "delete keys and compact"
        : "make the state smaller";

    private IEnumerable<IReplica> Replicas => replicas.Where(replica => !replica.IsStopped);

    /// <remarks>A snapshot frees nothing before the log has recorded it.</remarks>
    private bool IsReclaiming =>
        account.IsFreeing || (!account.IsLogWaiting && Replicas.Any(replica => replica.Disk.IsReclaiming));

    /// <summary>Says what the node waits for, and what to do; <see langword="null"/> if it does not wait.</summary>
    /// <param name="counts">Whether the wait of a replica counts.</param>
    public string? FaultOf(Func<Raft, bool> counts) => Explain(FindWait(counts));

    /// <summary>The figures for the other nodes; <see langword="null"/> if there is nothing to say.</summary>
    public DiskReport? Report()
    {
        var surplusBytes = SurplusBytes;
        if (!IsKnown(surplusBytes))
            return null;
        var balance = account.Balance;
        var isLogTight =
            balance.LogSpaceBytes <= balance.UnitBytes || Replicas.Any(replica => replica.Disk.IsLogTight);
        return new DiskReport(surplusBytes, Shortage)
        {
            RoomBytes = balance.RoomFor(DiskUse.Reception),
            LackingBytes = balance.LackingBytes,
            Log = IsLogFull ? LogShortage.Full : isLogTight ? LogShortage.Tight : LogShortage.None,
        };
    }

    /// <summary>Forgets the shortage if there is space, so that the next one must last by itself.</summary>
    /// <returns>Whether there is space.</returns>
    public bool TryEndShortage()
    {
        if (SurplusBytes <= 0)
            return false;
        _shortage = default;
        _isLasting = false;
        return true;
    }

    /// <summary>Takes the measurement of a round.</summary>
    public void EndRound()
    {
        CountShortage();
        Describe();
        LogChange();
    }

    /// <summary>Renews <see cref="Data"/> and <see cref="Log"/>.</summary>
    public void Describe()
    {
        var balance = account.Balance;
        var freeBytes = Math.Max(0, balance.FreeBytes);
        var spareBytes = balance.AvailableBytes - balance.FreeBytes;
        var gainBytes = Freeable(balance.GainOfAllSnapshots);
        Data = IsKnown(freeBytes) ? new DiskSpace(freeBytes, balance.NeededBytes, spareBytes + gainBytes) : null;
        Log = balance.FreeLogBytes is { } freeLogBytes && IsKnown(freeLogBytes)
            ? new DiskSpace(Math.Max(0, freeLogBytes), balance.LogNeedBytes, Freeable(balance.OldLogBytes))
            : null;

        // The node takes no snapshot for less than a unit. One that does not fit, or is not logged, frees nothing.
        long Freeable(long bytes) =>
            bytes >= balance.UnitBytes && balance.FitsNextSnapshots && !account.IsLogWaiting ? bytes : 0;
    }

    private static bool IsKnown(long bytes) => bytes < DiskBalance.Unknown / 2;

    private static bool IsVoter(Raft raft) => raft.Configuration.IsVoter(raft.Id);

    private DiskWait? FindWait(Func<Raft, bool> counts)
    {
        foreach (var replica in Replicas)
        {
            if (replica.Disk.Wait is { } wait && counts(replica.Raft))
                return wait;
        }

        return IsLogFull ? new DiskWait("its log", account.Balance.ReserveBytes) : null;
    }

    private string? Explain(DiskWait? wait)
    {
        if (wait is not var (what, bytes))
            return null;
        var disk = IsLogFull ? Log ?? Data : Data;
        // One shard's snapshot must leave room for those of the others.
        if (hasShards && disk is not null)
            bytes = Math.Max(bytes, disk.NeededBytes);
        var free = disk is null ? "" : $", and has {DiskSpace.Text(disk.FreeBytes)} free";
        return $"its disk has no room for {what}: it needs about {DiskSpace.Text(bytes)}{free}. "
            + "Enlarge the disk, or free some space on it. The node then goes on by itself";
    }

    private void CountShortage()
    {
        if (TryEndShortage() || IsReclaiming)
            return;
        var balance = account.Balance;
        var isSteady = Math.Abs(balance.FreeBytes - _shortage.FreeBytes) <= balance.FloorBytes;
        _shortage = (_shortage.Rounds + 1, isSteady ? _shortage.SteadyRounds + 1 : 1, balance.FreeBytes);
        _isLasting |= _shortage.SteadyRounds >= SteadyRounds || _shortage.Rounds >= MostRecentRounds;
    }

    private void LogChange()
    {
        var state = FindWait(static _ => true)?.What ?? Problem;
        if (state == _logged)
            return;
        _logged = state;
        if (Problem is { } problem)
            LogProblem(log, self.Name, problem);
        else
            ProposalWindow(log, self.Name);
    }

    [LoggerMessage(LogLevel.Warning, "{Node}: {Problem}", EventName = "DiskShort")]
    private static partial void LogProblem(ILogger logger, string node, string problem);

    [LoggerMessage(LogLevel.Information, "{Node}: its disk has room again", EventName = "DiskHasRoom")]
    private static partial void ProposalWindow(ILogger logger, string node);
}
