using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Tells calls on any thread that this member has no leader or was removed, so that their clients go to another one.
/// Create and dispose it on the node's loop.
/// </summary>
internal sealed class MemberState : IDisposable
{
    /// <summary>As in etcd, streams outlast an ordinary election.</summary>
    private const int TimeoutsWithoutLeader = 3;

    private readonly KvServer _server;
    private readonly TimeSpan _electionTimeout;
    private readonly ITimer _timer;
    private readonly CancellationTokenSource _removed = new();
    private volatile CancellationTokenSource _leaderLost = new();
    private int _timeouts;

    public MemberState(KvServer server, TimeSpan electionTimeout)
    {
        (_server, _electionTimeout) = (server, electionTimeout);
        _timer = server.Node.Time.CreateTimer(_ => Check(), null, electionTimeout, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Whether this member knows a leader.</summary>
    public bool HasLeader => _server.Replica.Raft.Leader != NodeId.None;

    /// <summary>Ends the next time that this member has known no leader for several election time-outs.</summary>
    public CancellationToken LeaderLost => _leaderLost.Token;

    /// <summary>Ends when the removal of this member is committed. Its state does not change any more.</summary>
    public CancellationToken Removed => _removed.Token;

    /// <summary>Stops looking. The tokens stay usable, because calls may still be ending.</summary>
    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        var raft = _server.Replica.Raft;
        // The calls end on other threads.
        if (raft.IsRemoved && raft.ConfigurationIndex <= raft.CommitIndex)
            _ = _removed.CancelAsync();
        _timeouts = HasLeader ? 0 : _timeouts + 1;
        if (_timeouts >= TimeoutsWithoutLeader)
            _ = Interlocked.Exchange(ref _leaderLost, new CancellationTokenSource()).CancelAsync();
        _timer.Change(_electionTimeout, Timeout.InfiniteTimeSpan);
    }
}
