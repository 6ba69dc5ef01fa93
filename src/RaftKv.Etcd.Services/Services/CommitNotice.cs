using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Lets a leader tell its followers of a commit when no further write carries the news. Otherwise their watches would
/// get the last change with the next heartbeat.
/// </summary>
internal sealed class CommitNotice : IDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(1);

    private readonly KvServer _server;
    private readonly ITimer _timer;
    private long _revision;
    private bool _isArmed;

    public CommitNotice(KvServer server)
    {
        _server = server;
        _timer = server.Node.Time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        server.StateMachine.Applied += (_, _, _) => Arm();
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void Arm()
    {
        if (_isArmed || _server.Replica.Raft.Role != Role.Leader || _server.StateMachine.Revision == _revision)
            return;
        (_isArmed, _revision) = (true, _server.StateMachine.Revision);
        _timer.Change(_pause, Timeout.InfiniteTimeSpan);
    }

    private void OnTimer()
    {
        _isArmed = false;
        Arm();
        // A read begins a round of heartbeats, and these carry the commit index.
        if (!_isArmed && _server.Replica.Raft.Role == Role.Leader)
            _ = _server.Replica.ReadAsync();
    }
}
