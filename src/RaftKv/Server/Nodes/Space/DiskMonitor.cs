using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Measures a node's disk in each round, and says whether it is short of space: to the operator, and to the other
/// nodes. <see cref="VoterDisks"/> acts on what those say.
/// </summary>
internal sealed partial class DiskMonitor
{
    /// <summary>A shortage lasts if the free space has been steady for so many rounds.</summary>
    private const int SteadyRounds = 5;

    /// <summary>It also lasts after so many rounds, however busy another program is.</summary>
    private const int MostRecentRounds = 30;

    private const string NoRoomToGrow =
        "its disk has no room for more data beside the next snapshot. Enlarge the disk, or delete keys and compact";

    private const string NoRoomForLog = "the disk of its log has no room for more entries. Enlarge that disk";

    private readonly RaftNode _node;
    private readonly DiskAccount _account;
    private readonly ILogger _log;
    private bool _isMeasuring;
    private bool _isLasting;
    private string? _logged;

    // The rounds of the present shortage in which the node could not help itself, and the free space in the last one.
    private (int Rounds, int SteadyRounds, long FreeBytes) _shortage;

    public DiskMonitor(RaftNode node)
    {
        _node = node;
        _account = node.Files.Account;
        _log = node.Platform.Logging.CreateLogger("RaftKv.Storage");
        Voters = new VoterDisks(node, this);
        _account.Freed += OnFreed;
    }

    /// <summary>Raised when the node has measured its disk and has acted on that.</summary>
    public event Action? Checked;

    /// <summary>Judges the disks of all voters.</summary>
    public VoterDisks Voters { get; }

    /// <summary>The data directory's disk in the last round; <see langword="null"/>: unknown. For any thread.</summary>
    public DiskSpace? Data { get; private set; }

    /// <summary>The same for the log, if it has a disk of its own.</summary>
    public DiskSpace? Log { get; private set; }

    /// <summary>See <see cref="DiskReport.SurplusBytes"/>. A voter that waits for space has none.</summary>
    public long SurplusBytes =>
        Math.Min(_account.Balance.SurplusBytes, FindWait(IsVoter) is null ? long.MaxValue : 0);

    /// <summary>Whether the node lacks space, and for how long.</summary>
    public DiskShortage Shortage =>
        SurplusBytes > 0 ? DiskShortage.None
        : IsReclaiming ? DiskShortage.Reclaiming
        : _isLasting ? DiskShortage.Lasting
        : DiskShortage.Recent;

    /// <summary>Whether the shortage lasts, or will after the next round.</summary>
    public bool IsAboutToLast => _isLasting || _shortage.SteadyRounds >= SteadyRounds - 1;

    /// <summary>Says what the node waits for, and what to do; <see langword="null"/> if it does not wait.</summary>
    public string? Fault => Explain(FindWait(_node.Health.Needs));

    /// <summary>
    /// Whether the <see cref="Fault"/> is no reason to take the node out of a load balancer. Its log still takes
    /// deletions, and the other voters lack space, too.
    /// </summary>
    public bool IsFaultShared => !IsLogFull && !HaveOthersRoom;

    /// <summary>
    /// Says why the cluster would stop growing while another voter restarts; <see langword="null"/> if this node has
    /// room for its next snapshot, or the others have none either.
    /// </summary>
    public string? RestartFault =>
        (_isLasting || Shortage >= DiskShortage.Recent) && HaveOthersRoom ? LastingProblem : null;

    /// <summary>Says what lacks space although the node is ready; <see langword="null"/> if nothing does.</summary>
    public string? Warning => Fault is null ? Problem : null;

    /// <summary>Whether a round has anything to do. A lone node without a known disk seldom has.</summary>
    public bool NeedsRounds => (Data ?? Log) is not null || _isMeasuring || _logged is not null || _account.IsLogWaiting
        || Replicas.Any(replica => replica.Disk.NeedsRounds) || IsReclaiming;

    private string? Problem => Explain(FindWait(static _ => true)) ?? (_isLasting ? LastingProblem : null);

    private string LastingProblem => _account.Balance.LogSurplusBytes <= 0 ? NoRoomForLog : NoRoomToGrow;

    private IEnumerable<IReplica> Replicas => _node.Replicas.Where(replica => !replica.IsStopped);

    /// <summary>Whether the other voters with space are a majority, in one of the groups of this node.</summary>
    private bool HaveOthersRoom => Replicas.Any(replica => replica.Raft.Role == Role.Leader
        ? Voters.LeadsWithSpace(replica, hasOwnSpace: false)
        : replica.Disk.IsDispensable);

    /// <remarks>A snapshot frees nothing before the log has recorded it.</remarks>
    private bool IsReclaiming =>
        _account.IsFreeing || (!_account.IsLogWaiting && Replicas.Any(replica => replica.Disk.IsReclaiming));

    /// <summary>Whether the log is full for good, and not only until a snapshot has ended.</summary>
    private bool IsLogFull => _account.IsLogWaiting
        || (!_account.IsAmple && _account.Balance is { Files: { ClaimedBytes: 0, ReplacedBytes: 0 } } balance
            && balance.LogSpaceBytes < 2 * balance.FloorBytes);

    /// <summary>Lets the log wait for space from now on, because rounds follow.</summary>
    public void Start()
    {
        _account.HasRounds = true;
        Describe();
    }

    /// <summary>The report for the other nodes; <see langword="null"/> if there is nothing to say.</summary>
    public DiskReport? Report()
    {
        var surplusBytes = SurplusBytes;
        if (!IsKnown(surplusBytes))
            return null;
        var groups = _node.Groups.Select(group => (Id: group, Replica: _node.Find(group)!)).ToList();
        var shortage = Shortage;
        var withSpace = groups.Where(group => Voters.LeadsWithSpace(group.Replica, shortage < DiskShortage.Recent));
        return new DiskReport(surplusBytes, shortage)
        {
            RoomBytes = _account.Balance.RoomFor(DiskUse.Reception),
            GroupsWithSpace = [.. withSpace.Select(group => group.Id)],
            WaitingGroups = [.. groups.Where(group => group.Replica.Disk.CannotReceive).Select(group => group.Id)],
            PausedGroups = [.. groups.Where(group => group.Replica.Disk.IsPaused).Select(group => group.Id)],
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

    /// <summary>Measures the disk, unless the last round still waits for it, and acts on the result.</summary>
    /// <remarks>It is async void, so that an unexpected exception reaches the loop and is not lost in a task.</remarks>
    public async void RunRound()
    {
        if (_isMeasuring)
            return;
        _isMeasuring = true;
        try
        {
            await _account.MeasureAsync();
            if (!_account.IsAmple)
                await FreeSpaceForOthersAsync();
        }
        catch (ObjectDisposedException)
        {
            return;
        }

        _isMeasuring = false;
        EndRound();
    }

    private static bool IsKnown(long bytes) => bytes < DiskBalance.Unknown / 2;

    private static bool IsVoter(Raft raft) => raft.Configuration.IsVoter(raft.Id);

    /// <summary>Deletes spare files for users of the disk that cannot ask this account.</summary>
    private async Task FreeSpaceForOthersAsync()
    {
        // Scratch files and other programs.
        await _account.TryMakeRoomAsync(DiskUse.Snapshot, _account.Balance.UnitBytes);
        // A follower without space may share this disk, and then needs as much as this node does.
        var followers = Replicas.Where(replica => replica.Raft.Role == Role.Leader)
            .SelectMany(leader => leader.Raft.Followers);
        if (followers.Any(follower => Voters.LacksSpace(follower.Id)))
            await _account.TryMakeRoomAsync(DiskUse.Reception, _account.Balance.NeededBytes);
    }

    private DiskWait? FindWait(Func<Raft, bool> counts)
    {
        foreach (var replica in _node.Replicas)
        {
            if (!replica.IsStopped && replica.Disk.Wait is { } wait && counts(replica.Raft))
                return wait;
        }

        return IsLogFull ? new DiskWait("its log", _account.Balance.ReserveBytes) : null;
    }

    private string? Explain(DiskWait? wait)
    {
        if (wait is not var (what, bytes))
            return null;
        var disk = IsLogFull ? Log ?? Data : Data;
        var free = disk is null ? "" : $", and has {DiskSpace.Text(disk.FreeBytes)} free";
        return $"its disk has no room for {what}: it needs about {DiskSpace.Text(bytes)}{free}. "
            + "Enlarge the disk, or free some space on it. The node then goes on by itself";
    }

    private void EndRound()
    {
        foreach (var replica in Replicas.ToArray())
            replica.Disk.EndRound();
        CountShortage();
        Describe();
        LogChange();
        if (_account.IsLogWaiting)
            DialLeaders();
        Voters.EndRound();
        _node.Reports.Send();
        _account.EndRound();
        Checked?.Invoke();
    }

    /// <summary>A follower whose log waits sends no answer, so it may have no link for its report.</summary>
    private void DialLeaders()
    {
        foreach (var replica in Replicas)
            _node.Links.DialLeader(replica.Raft);
    }

    private void CountShortage()
    {
        if (TryEndShortage() || IsReclaiming)
            return;
        var balance = _account.Balance;
        var isSteady = Math.Abs(balance.FreeBytes - _shortage.FreeBytes) <= balance.FloorBytes;
        _shortage = (_shortage.Rounds + 1, isSteady ? _shortage.SteadyRounds + 1 : 1, balance.FreeBytes);
        _isLasting |= _shortage.SteadyRounds >= SteadyRounds || _shortage.Rounds >= MostRecentRounds;
    }

    private void Describe()
    {
        var balance = _account.Balance;
        var freeBytes = Math.Max(0, balance.FreeBytes);
        var spareBytes = balance.AvailableBytes - balance.FreeBytes;
        var gainBytes = Worthwhile(balance.GainOfSnapshot(balance.Files));
        Data = IsKnown(freeBytes) ? new DiskSpace(freeBytes, balance.NeededBytes, spareBytes + gainBytes) : null;
        Log = balance.FreeLogBytes is { } freeLogBytes && IsKnown(freeLogBytes)
            ? new DiskSpace(Math.Max(0, freeLogBytes), balance.LogNeedBytes, Worthwhile(balance.Files.UncutLogBytes))
            : null;

        // The node takes no snapshot for less.
        long Worthwhile(long bytes) => bytes >= balance.UnitBytes ? bytes : 0;
    }

    private void LogChange()
    {
        var state = FindWait(static _ => true)?.What ?? Problem;
        if (state == _logged)
            return;
        _logged = state;
        if (Problem is { } problem)
            LogShortage(_log, _node.Options.Id.Name, problem);
        else
            LogRoom(_log, _node.Options.Id.Name);
    }

    private void OnFreed()
    {
        foreach (var replica in Replicas)
            replica.Disk.SpaceFreed();
        // The leader may be holding writes back until it hears of this space.
        if (!_account.IsAmple && !_account.IsFreeing && _account.HasRounds && TryEndShortage())
            _node.Reports.Send();
    }

    [LoggerMessage(LogLevel.Warning, "{Node}: {Problem}", EventName = "DiskShort")]
    private static partial void LogShortage(ILogger logger, string node, string problem);

    [LoggerMessage(LogLevel.Information, "{Node}: its disk has room again", EventName = "DiskHasRoom")]
    private static partial void LogRoom(ILogger logger, string node);
}
