using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Runs the rounds of the <see cref="DiskMonitor"/>, sends its <see cref="DiskReport"/>, and keeps the last one of each
/// other node. Reports use the links that Raft has opened, so each leader hears its followers, and they hear it.
/// </summary>
internal sealed class DiskReports(RaftNode node) : IRpcService, IDisposable
{
    /// <summary>A report counts for so many rounds. Its node may have gone back to a release that sends none.</summary>
    private const int RoundsOfReport = 10;

    private readonly Dictionary<NodeId, ReceivedReport> _received = [];
    private TimeSpan _interval;
    private ITimer? _timer;
    private bool _isRequested = true;
    private bool _isPaused;
    private bool _isDisposed;

    /// <summary>Watches the disk.</summary>
    public DiskMonitor Disk { get; } = new(node);

    /// <summary>The shortage in the last report of this node; <see langword="null"/> if it sends none.</summary>
    public DiskShortage? Reported { get; private set; }

    /// <summary>Begins the rounds, one in each election timeout, unless they have begun.</summary>
    public void Start(TimeSpan electionTimeout)
    {
        if (_timer is not null)
            return;
        _interval = electionTimeout;
        _timer = node.Time.CreateIdleTimer(RunRound);
        _timer.FireIn(_interval);
        node.Files.Account.RoundRequested += OnRoundRequested;
        Disk.Start();
    }

    /// <summary>The last report of another node; <see langword="null"/> if there is no recent one.</summary>
    public ReceivedReport? Of(NodeId other) =>
        _received.TryGetValue(other, out var received)
        && node.Time.GetElapsedTime(received.Timestamp) < RoundsOfReport * _interval
            ? received
            : null;

    public string? OnMessage(in Frame message, Hello sender)
    {
        if (DiskReport.Read(message) is not { } report)
            return $"{sender.From} sent a malformed report of {message.Body.Length} bytes";
        // The number of links is bounded, and so is that of the reports.
        if (node.Links.TrafficOf(sender.From) is null)
            return null;
        if (!_received.ContainsKey(sender.From))
            ForgetNodesWithoutLink();
        _received[sender.From] = new ReceivedReport(report, node.Time.GetTimestamp(), Disk.Voters.EndedBytes);
        Disk.Voters.FollowLeaders();
        return null;
    }

    /// <summary>Sends this node's report. A node that knows nothing of its disk only takes its last one back.</summary>
    public void Send()
    {
        if (_isDisposed)
            return;
        var report = Disk.Report();
        if (report is not null || Reported is not null)
            node.Links.Send(report ?? new DiskReport(DiskBalance.Unknown, DiskShortage.None));
        Reported = report?.Shortage;
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _isDisposed = true;
    }

    private void ForgetNodesWithoutLink()
    {
        foreach (var other in _received.Keys.Where(other => node.Links.TrafficOf(other) is null).ToArray())
            _received.Remove(other);
    }

    private void OnRoundRequested()
    {
        _isRequested = true;
        if (_isPaused && !_isDisposed)
            _timer!.FireIn(_interval);
        _isPaused = false;
    }

    private void RunRound()
    {
        // An idle store in a test skips months of its time, so it must not poll.
        _isPaused = !_isRequested && !Disk.NeedsRounds;
        if (_isPaused)
            return;
        _isRequested = false;
        _timer!.FireIn(_interval);
        Disk.RunRound();
    }
}

/// <summary>The report of another node.</summary>
/// <param name="Report">The report.</param>
/// <param name="Timestamp">When it has arrived, by the node's clock.</param>
/// <param name="EndedBytes">The <see cref="VoterDisks.EndedBytes"/> at that time. The report has those writes.</param>
internal readonly record struct ReceivedReport(DiskReport Report, long Timestamp, long EndedBytes);
