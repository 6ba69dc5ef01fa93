using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// The owner of all decisions about a node's disk space. In each round, it measures the disk, lets the replicas, the
/// leaders and the stores act on the result, and tells the other nodes. The README beside this file has the rules.
/// </summary>
internal sealed class DiskManager : IRpcService, IDisposable
{
    private readonly NodeId _self;
    private readonly IReadOnlyDictionary<GroupId, IReplica> _groups;
    private readonly IDiskLinks _links;
    private readonly TimeProvider _time;
    private readonly NodeColumns _nodes;
    private TimeSpan _interval;
    private ITimer? _timer;
    private bool _isRequested = true;
    private bool _isPaused;
    private bool _isMeasuring;
    private bool _isDisposed;

    /// <param name="self">The node.</param>
    /// <param name="groups">Its running replicas.</param>
    /// <param name="nodeOf">Returns the node of a replica.</param>
    /// <param name="nodes">Gets the reports of the other nodes.</param>
    /// <param name="account">The account of its disk.</param>
    /// <param name="links">Its links to other nodes.</param>
    /// <param name="platform">Its clock and its log.</param>
    /// <param name="hasShards">Whether it belongs to a store with shards.</param>
    public DiskManager(
        NodeId self, IReadOnlyDictionary<GroupId, IReplica> groups, Func<NodeId, NodeId> nodeOf, NodeColumns nodes,
        DiskAccount account, IDiskLinks links, NodePlatform platform, bool hasShards)
    {
        _self = self;
        _groups = groups;
        _nodes = nodes;
        _links = links;
        _time = platform.Time;
        Account = account;
        Own = new DiskMonitor(self, groups.Values, account, platform.Logging.CreateLogger("RaftKv.Storage"), hasShards);
        Voters = new VoterDisks(groups, nodeOf, account, Own, nodes);
        account.Freed += OnFreed;
    }

    /// <summary>Raised in each round before the report is sent. A store may call <see cref="AskForCut"/>.</summary>
    public event Action? Measured;

    /// <summary>Raised at the end of each round.</summary>
    public event Action? Checked;

    public DiskAccount Account { get; }

    /// <summary>Describes this node's disk.</summary>
    public DiskMonitor Own { get; }

    /// <summary>Judges the disks of all voters.</summary>
    public VoterDisks Voters { get; }

    /// <summary>The history that the leaders of this node's stores could give up.</summary>
    /// <remarks>A follower that takes no entries would never apply the cut, so a write would wait for ever.</remarks>
    public long CompactableBytes => Replicas.Where(replica => replica.Disk is { IsPaused: false, CannotReceive: false })
        .Sum(replica => replica.Owner.CompactableBytes);

    /// <summary>
    /// Whether this node's fault is no reason to take it out of a load balancer. Its log still takes deletions, and the
    /// other voters lack space, too.
    /// </summary>
    public bool IsFaultShared => !Own.IsLogFull && !HaveOthersRoom;

    /// <summary>
    /// Says why the cluster would stop growing while another voter restarts; <see langword="null"/> if this node has
    /// room for its next snapshot, or the others have none either.
    /// </summary>
    public string? RestartFault => Own.LackOfRoom is { } lack && HaveOthersRoom ? lack : null;

    private IEnumerable<IReplica> Replicas => _groups.Values.Where(replica => !replica.IsStopped);

    /// <summary>Whether the other voters with space are a majority, in one of the groups of this node.</summary>
    private bool HaveOthersRoom => Replicas.Any(replica => Voters.HasMajorityWithSpace(replica, hasOwnSpace: false));

    /// <summary>Begins the rounds, one in each election timeout, unless they have begun.</summary>
    public void Start(TimeSpan electionTimeout)
    {
        if (_timer is not null)
            return;
        _interval = electionTimeout;
        _timer = _time.CreateIdleTimer(OnTimer);
        _timer.FireIn(_interval);
        Account.RoundRequested += OnRoundRequested;
        Account.HasRounds = true;
        Own.Describe();
    }

    /// <summary>Asks the leaders of all groups on this node for their history. They share its disk.</summary>
    public void AskForCut() => _nodes.WantsCut.Note(_self, true);

    /// <summary>Whether the node of one of a group's members has asked for that in this round.</summary>
    public bool IsCutWanted(Raft leader) =>
        leader.Configuration.Members.Any(member => _nodes.WantsCut[member.Id] is not null);

    public string? OnMessage(in Frame message, Hello sender)
    {
        if (DiskReport.Read(message) is not { } report)
            return $"{sender.From} sent a malformed report of {message.Body.Length} bytes";
        if (!_nodes.Disk.Note(sender.From, (report, Voters.EndedBytes), _interval))
            return null;
        if (report.WantsCut)
            _nodes.WantsCut.Note(sender.From, true);
        Voters.FollowLeaders();
        return null;
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _isDisposed = true;
    }

    private void OnRoundRequested()
    {
        _isRequested = true;
        if (_isPaused && !_isDisposed)
            _timer!.FireIn(_interval);
        _isPaused = false;
    }

    private void OnTimer()
    {
        // An idle store in a test skips months of its time, so it must not poll.
        _isPaused = !_isRequested && !_isMeasuring && !Own.NeedsRounds;
        if (_isPaused)
            return;
        _isRequested = false;
        _timer!.FireIn(_interval);
        if (!_isMeasuring)
            RunRound();
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void RunRound()
    {
        _isMeasuring = true;
        try
        {
            await Account.MeasureAsync();
            if (!Account.IsAmple)
                await FreeSpaceForOthersAsync();
        }
        catch (ObjectDisposedException)
        {
            return;
        }

        _isMeasuring = false;
        EndRound();
    }

    /// <summary>Deletes spare files for users of the disk that cannot ask this account.</summary>
    private async Task FreeSpaceForOthersAsync()
    {
        // Scratch files and other programs.
        await Account.TryMakeRoomAsync(DiskUse.Snapshot, Account.Balance.UnitBytes);
        // A follower without space may share this disk, and then needs as much as this node does.
        var followers = Replicas.Where(replica => replica.Raft.Role == Role.Leader)
            .SelectMany(leader => leader.Raft.Followers);
        if (followers.Any(follower => Voters.LacksSpace(follower.Id)))
            await Account.TryMakeRoomAsync(DiskUse.Reception, Account.Balance.NeededBytes);
    }

    private void EndRound()
    {
        foreach (var replica in Replicas.ToArray())
            replica.Disk.EndRound();
        Own.EndRound();
        if (Account.IsLogWaiting)
            DialLeaders();
        Voters.EndRound();
        Measured?.Invoke();
        SendReport();
        Account.EndRound();
        Checked?.Invoke();
        _nodes.WantsCut.Clear();
    }

    /// <summary>A follower whose log waits sends no answer, so it may have no link for its report.</summary>
    private void DialLeaders()
    {
        foreach (var replica in Replicas)
            _links.DialLeader(replica.Raft);
    }

    private void OnFreed()
    {
        foreach (var replica in Replicas)
            replica.Disk.SpaceFreed();
        // The leader may be holding writes back until it hears of this space.
        if (!Account.IsAmple && !Account.IsFreeing && Account.HasRounds && Own.TryEndShortage())
            SendReport();
    }

    /// <summary>Uses the links that Raft has opened, so each leader hears its followers, and they hear it.</summary>
    private void SendReport()
    {
        if (_isDisposed)
            return;
        var report = Own.Report() is { } own ? WithGroups(own) : null;
        // A node that knows nothing of its disk takes its last report back.
        if (report is not null || Voters.Reported is not null)
            _links.Send(report ?? new DiskReport(DiskBalance.Unknown, DiskShortage.None));
        Voters.Reported = report?.Shortage;
    }

    private DiskReport WithGroups(DiskReport own)
    {
        var hasOwnSpace = own.Shortage < DiskShortage.Recent;
        return own with
        {
            GroupsWithSpace = GroupsOf(replica => Voters.LeadsWithSpace(replica, hasOwnSpace)),
            WaitingGroups = GroupsOf(replica => replica.Disk.CannotReceive),
            PausedGroups = GroupsOf(replica => replica.Disk.IsPaused),
            WantsCut = _nodes.WantsCut[_self] is not null,
        };

        GroupId[] GroupsOf(Func<IReplica, bool> counts) =>
            [.. _groups.Where(group => counts(group.Value)).Select(group => group.Key).Order()];
    }
}
