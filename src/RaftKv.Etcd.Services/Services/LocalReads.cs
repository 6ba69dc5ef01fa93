using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The reads of the etcd API. This member's own server answers them, on a follower after it has asked the leader for
/// the commit index. So a read needs no session and no search for the leader, only retries while there is none.
/// </summary>
/// <param name="server">This member's server.</param>
/// <param name="timeout">How long a read waits for the cluster, with all its attempts.</param>
/// <param name="member">Knows whether there is a leader.</param>
internal sealed class LocalReads(KvServer server, TimeSpan timeout, MemberState member) : IDisposable
{
    private static readonly TimeSpan _shortestPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _longestPause = TimeSpan.FromMilliseconds(500);
    private static readonly RequestId _one = new(1);

    private readonly LocalCalls _calls = new(server.Node.Platform);
    private bool _isDisposed;

    /// <summary>Whether a request is such a read. Only a command of the log knows how long a lease lives.</summary>
    public static bool Includes(KvRequest request) =>
        request.IsReadOnly && request.Operation is not (KvOperation.ReadLeases or KvOperation.Watch);

    /// <summary>Executes a read.</summary>
    /// <exception cref="EtcdException">The server refused it, or there was no leader in time.</exception>
    public async ValueTask<KvResult> ReadAsync(
        KvRequest request, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        using var span = Tracing.IsWanted ? Tracing.Start($"{request.Operation}", ActivityKind.Client) : null;
        var command = new KvCommand(request, default, _one, _one) { Consistency = consistency };
        var reply = await RetryAsync(
            static (server, command) => server.ExecuteAsync(command), command, cancellationToken);
        return reply.Status == KvStatus.Ok
            ? reply.Result
            : throw Failures.Of(ClerkFailures.Rejected(request, reply.Result), member.HasLeader);
    }

    /// <summary>
    /// Passes a read barrier: waits until this member has applied every entry that was committed before the call.
    /// </summary>
    /// <exception cref="EtcdException">There was no leader in time.</exception>
    public async ValueTask PassBarrierAsync(CancellationToken cancellationToken) =>
        await RetryAsync(static (_, replica) => TryBarrierAsync(replica), server.Replica, cancellationToken);

    /// <summary>Ends the reads that wait.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _calls.Dispose();
    }

    private static async ValueTask<KvReply> TryBarrierAsync(Replica<KvResult> replica)
    {
        var outcome = await replica.ReadAsync();
        return new KvReply(outcome.Status == ReadStatus.Ready ? KvStatus.Ok : KvStatus.NotLeader);
    }

    /// <returns>A reply with the status Ok or Rejected.</returns>
    private async ValueTask<KvReply> RetryAsync<T>(
        Func<KvServer, T, ValueTask<KvReply>> attempt, T argument, CancellationToken cancellationToken)
    {
        var time = server.Node.Time;
        var deadline = Deadline.After(time, timeout);
        var left = timeout;
        Backoff? backoff = null;
        while (left > TimeSpan.Zero)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (_isDisposed)
                throw EtcdException.Stopped();
            var result = await _calls.WaitAsync(attempt(server, argument), left, cancellationToken);
            if (result.Reply is { Status: KvStatus.Ok or KvStatus.Rejected } reply)
                return reply;
            backoff ??= new Backoff(_shortestPause, _longestPause, server.Node.Platform.Entropy);
            var pause = backoff.Next();
            left = Deadline.Until(time, deadline);
            await Task.Delay(pause < left ? pause : left, time, cancellationToken);
            left = pause < left ? Deadline.Until(time, deadline) : TimeSpan.Zero;
        }

        throw member.HasLeader ? Failures.TimedOut() : EtcdException.NoLeader();
    }
}
