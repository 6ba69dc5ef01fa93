using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Sends the node's <see cref="NodeReport"/> in each round, and keeps the last one of each other node. Reports use the
/// links that Raft has opened, so each leader hears its followers, and each follower its leader.
/// </summary>
internal sealed class NodeReports(RaftNode node) : IRpcService, IDisposable
{
    private readonly Dictionary<NodeId, ReceivedReport> _received = [];
    private ITimer? _timer;
    private bool _hasReported;

    /// <summary>Raised after this node has sent the report of a round.</summary>
    public event Action? RoundEnded;

    /// <summary>Raised when the report of another node has arrived.</summary>
    public event Action<NodeId>? Received;

    /// <summary>Adds the limits and the sizes of shards to this node's report.</summary>
    public Func<NodeReport, NodeReport> Complete { get; set; } = static report => report;

    /// <summary>The last report of this node.</summary>
    public NodeReport Own { get; private set; } = new();

    /// <summary>The time between two rounds: the election timeout of the first group that has started.</summary>
    public TimeSpan Interval { get; private set; }

    /// <summary>Begins the rounds, unless they have begun.</summary>
    public void Start(TimeSpan electionTimeout)
    {
        if (_timer is not null)
            return;
        Interval = electionTimeout;
        _timer = node.Time.CreateIdleTimer(RunRound);
        _timer.FireIn(Interval);
    }

    /// <summary>The last report of another node, however old; <see langword="null"/> if none has arrived.</summary>
    public ReceivedReport? Of(NodeId other) => _received.GetValueOrDefault(other);

    public string? OnMessage(in Frame message, Hello sender)
    {
        if (NodeReport.Read(message) is not { } report)
            return $"{sender.From} sent a malformed report of {message.Body.Length} bytes";
        // The number of links is bounded, and so is that of the reports.
        if (node.Links.TrafficOf(sender.From) is null)
            return null;
        if (!_received.ContainsKey(sender.From))
            ForgetNodesWithoutLink();
        _received[sender.From] = new ReceivedReport(report, node.Time.GetTimestamp());
        Received?.Invoke(sender.From);
        return null;
    }

    public void Dispose() => _timer?.Dispose();

    private void ForgetNodesWithoutLink()
    {
        foreach (var other in _received.Keys.Where(other => node.Links.TrafficOf(other) is null).ToArray())
            _received.Remove(other);
    }

    private void RunRound()
    {
        _timer!.FireIn(Interval);
        Send();
        RoundEnded?.Invoke();
    }

    private void Send()
    {
        Own = Complete(new NodeReport());
        // An empty report is needed only to replace an earlier one.
        _hasReported |= !Own.IsEmpty;
        if (_hasReported)
            node.Links.Send(Own);
    }
}

/// <summary>The report of another node.</summary>
/// <param name="Report">The report.</param>
/// <param name="Timestamp">When it has arrived, by the node's clock.</param>
internal sealed record ReceivedReport(NodeReport Report, long Timestamp);
