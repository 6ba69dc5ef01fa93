using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>
/// Limits the bytes of replies in one turn of the loop, because a long turn delays heartbeats. When they are used up,
/// reads wait for a later turn. Connections take turns, so one with many requests does not hold up the others. Messages
/// between servers never wait.
/// </summary>
internal sealed class ReplyBudget(NodeLoop loop, Sizes sizes)
{
    private readonly Queue<RpcServerConnection> _connections = [];
    private long _bytes;
    private int _waiting;
    private bool _isPosted;

    /// <summary>The number of requests that wait for a later turn.</summary>
    public int Waiting => _waiting;

    /// <summary>Records a reply.</summary>
    public void Spend(int bytes)
    {
        _bytes += bytes;
        if (_bytes < sizes.ReplyBytesPerTurn || _isPosted)
            return;
        _isPosted = true;
        loop.Post(static budget => ((ReplyBudget)budget!).Renew(), this);
    }

    /// <summary>Waits until a request of the connection may be answered.</summary>
    /// <returns>
    /// <see langword="null"/> if it may be answered now. Otherwise a task; its result is <see langword="false"/> if too
    /// many requests are waiting.
    /// </returns>
    public Task<bool>? Wait(RpcServerConnection connection)
    {
        if (_bytes < sizes.ReplyBytesPerTurn)
            return null;
        if (_waiting >= sizes.WaitingReplies)
            return Task.FromResult(false);
        _waiting++;
        var turn = new TaskCompletionSource<bool>();
        connection.WaitingReads.Enqueue(turn);
        if (connection.WaitingReads.Count == 1)
            _connections.Enqueue(connection);
        return turn.Task;
    }

    private void Renew()
    {
        _isPosted = false;
        _bytes = 0;
        while (_bytes < sizes.ReplyBytesPerTurn && _connections.TryDequeue(out var connection))
        {
            _waiting--;
            var turn = connection.WaitingReads.Dequeue();
            if (connection.WaitingReads.Count > 0)
                _connections.Enqueue(connection);
            turn.SetResult(true);
        }
    }
}
