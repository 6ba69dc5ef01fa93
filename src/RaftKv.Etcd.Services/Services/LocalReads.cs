using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The reads of the etcd API. This member's own server answers them, on a follower after it has asked the leader for
/// the commit index. So a read needs no session and no search for the leader, only retries while there is none.
/// </summary>
/// <param name="replica">This member's replica.</param>
/// <param name="machine">Its store.</param>
/// <param name="settings">Has the limits of the store.</param>
/// <param name="execute">Runs a read on this member.</param>
/// <param name="platform">The node's platform.</param>
/// <param name="timeout">How long a read waits for the cluster, with all its attempts.</param>
/// <param name="member">Knows whether there is a leader.</param>
internal sealed class LocalReads(
    Replica<KvResult> replica, KvStateMachine machine, LiveSettings settings,
    Func<KvCommand, IClientFlow?, ValueTask<KvReply>> execute, NodePlatform platform, TimeSpan timeout,
    MemberState member) : IDisposable
{
    private static readonly TimeSpan _shortestPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _longestPause = TimeSpan.FromMilliseconds(500);
    private static readonly RequestId _one = new(1);

    private readonly LocalCalls _calls = new(platform);
    private bool _isDisposed;

    // The callers of the next turn's barrier. One that has begun may miss a write that a later caller has seen.
    private List<Caller>? _nextCallers;

    /// <summary>Whether a request is such a read. Only a command of the log knows how long a lease lives.</summary>
    public static bool Includes(KvRequest request) =>
        request.IsReadOnly && request.Operation is not (KvOperation.ReadLeases or KvOperation.Watch);

    /// <summary>Executes a read. With a call, it waits for room for the result, after the barrier.</summary>
    /// <exception cref="EtcdException">The server refused it, or there was no leader in time.</exception>
    public async ValueTask<KvResult> ReadAsync(
        KvRequest request, ReadConsistency consistency, Call? call, CancellationToken cancellationToken)
    {
        using var span = Tracing.IsWanted ? Tracing.Start($"{request.Operation}", ActivityKind.Client) : null;
        if (consistency != ReadConsistency.Stale)
            await (call is null ? PassBarrierAsync(cancellationToken) : PassBarrierAsync(call));
        if (call is not null && !IsImmediateGet(request, call))
            await call.ReserveAsync(AnswerSize.Of(request, machine, settings.Limits));
        var command = new KvCommand(request, default, _one, _one) { Consistency = ReadConsistency.Stale };
        var reply = await RetryAsync(command, call, cancellationToken) ?? throw Unanswered();
        return reply.Status == KvStatus.Ok
            ? reply.Result
            : throw Failures.Of(ClerkFailures.Rejected(request, reply.Result), member.HasLeader);
    }

    /// <summary>
    /// Reads a page of the changes that this member has in a range. It waits for a leader, unless the client requires
    /// one.
    /// </summary>
    /// <returns><see langword="null"/> if a compaction has removed some.</returns>
    /// <exception cref="EtcdException">The server refused it, or there was no leader in time.</exception>
    public async ValueTask<KvEvents?> ReadEventsAsync(KvScan range, long revision, Call call)
    {
        var watch = KvRequest.Watch(range, revision, TimeSpan.Zero) with { IsOfEtcd = true };
        var command = new KvCommand(watch, default, _one, _one) { Consistency = ReadConsistency.Stale };
        KvReply? reply;
        while ((reply = await RetryAsync(command, call: null, call.Cancellation)) is null)
        {
            if (_isDisposed || call.RequiresLeader)
                throw Unanswered();
        }

        if (reply.Status == KvStatus.Ok || reply.Result.Refusal?.Reason == KvReason.Compacted)
            return reply.Result.Events;
        throw Failures.Of(ClerkFailures.Rejected(watch, reply.Result), member.HasLeader);
    }

    /// <summary>
    /// Passes a read barrier: waits until this member has applied every entry that was committed before the call.
    /// All callers of a turn share one, and each can give up alone.
    /// </summary>
    /// <exception cref="EtcdException">There was no leader in time.</exception>
    public Task PassBarrierAsync(CancellationToken cancellationToken) => JoinBarrier(mayMove: false, cancellationToken);

    /// <summary>Passes a read barrier. A member that is not current sends the call elsewhere, if it may.</summary>
    /// <exception cref="EtcdException">There was no leader in time, or the client should go elsewhere.</exception>
    public Task PassBarrierAsync(Call call) =>
        call.MayMove ? PassBarrierOrMoveAsync(call) : PassBarrierAsync(call.Cancellation);

    /// <summary>Passes a read barrier for a call that has proposed nothing yet, so that any member would do.</summary>
    /// <exception cref="EtcdException">There was no leader in time, or the client should go elsewhere.</exception>
    public Task PassBarrierOrMoveAsync(Call call) =>
        member.Mover.Serves ? JoinBarrier(mayMove: true, call.Cancellation) : HoldAndJoinAsync(call);

    /// <summary>Ends the reads that wait.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _calls.Dispose();
    }

    /// <summary>Such a get is read and counted in this step, so an estimate would only look its key up twice.</summary>
    private bool IsImmediateGet(KvRequest request, Call call) => request.Range is { Single: { } key, Revision: 0 }
        && call.HasAmpleMemory && machine.Turns.Reads.HasBudget && replica.State.IsConsistent && !machine.IsCold(key);

    private EtcdException Unanswered() => _isDisposed ? EtcdException.Stopped()
        : member.HasLeader ? Failures.TimedOut()
        : EtcdException.NoLeader();

    private async Task HoldAndJoinAsync(Call call)
    {
        await member.Mover.RequireAsync(MemberNeed.Current, call);
        await JoinBarrier(mayMove: true, call.Cancellation);
    }

    private Task JoinBarrier(bool mayMove, CancellationToken cancellationToken)
    {
        if (_nextCallers is null)
            RunBarrier(_nextCallers = []);
        var caller = new Caller(cancellationToken) { MayMove = mayMove };
        _nextCallers.Add(caller);
        return caller.Task;
    }

    private static void MoveCallers(object? callers)
    {
        foreach (var caller in ((List<Caller>)callers!).FindAll(caller => caller.MayMove))
            caller.End(EtcdException.Elsewhere());
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void RunBarrier(List<Caller> callers)
    {
        await Task.Yield();
        _nextCallers = null;
        using var onBehind = member.Mover.FellBehind.UnsafeRegister(MoveCallers, callers);
        var reply = await RetryAsync(command: null, call: null, CancellationToken.None);
        foreach (var caller in callers)
            caller.End(reply is null ? Unanswered() : null);
    }

    private async ValueTask<KvReply> TryBarrierAsync()
    {
        while (replica is { Raft.AwaitsLeader: true, IsStopped: false })
            await replica.NextLeader.WaitAsync();
        var outcome = await replica.ReadAsync();
        return new KvReply(outcome.Status == ReadStatus.Ready ? KvStatus.Ok : KvStatus.NotLeader);
    }

    private async ValueTask<KvReply?> AttemptAsync(
        KvCommand? command, Call? call, TimeSpan left, CancellationToken cancellationToken)
    {
        var attempt = command is null ? TryBarrierAsync() : execute(command, call);
        if (attempt.IsCompletedSuccessfully)
            return attempt.Result;
        var reply = attempt.AsTask();
        var result = await _calls.WaitAsync(new(reply), left, cancellationToken);
        // The time-out is for the cluster. A long read may take as long as its client waits.
        while (result.Outcome == RpcOutcome.TimedOut && command?.Request.Views is { IsLongRead: true })
            result = await _calls.WaitAsync(new(reply), timeout, cancellationToken);
        return result.Reply;
    }

    /// <summary>Executes a read, or else passes a barrier.</summary>
    /// <returns>A reply with the status Ok or Rejected; <see langword="null"/> if there was none in time.</returns>
    private async ValueTask<KvReply?> RetryAsync(KvCommand? command, Call? call, CancellationToken cancellationToken)
    {
        var time = platform.Time;
        var deadline = Deadline.After(time, timeout);
        var left = timeout;
        Backoff? backoff = null;
        while (left > TimeSpan.Zero && !_isDisposed)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reply = await AttemptAsync(command, call, left, cancellationToken);
            if (reply is { Status: KvStatus.Ok or KvStatus.Rejected })
                return reply;
            backoff ??= new Backoff(_shortestPause, _longestPause, platform.Entropy);
            var pause = backoff.Next();
            left = Deadline.Until(time, deadline);
            await Task.Delay(pause < left ? pause : left, time, cancellationToken);
            left = pause < left ? Deadline.Until(time, deadline) : TimeSpan.Zero;
        }

        return null;
    }

    /// <summary>One wait for a shared barrier. Its token must be cancelled on the loop.</summary>
    private sealed class Caller : TaskCompletionSource
    {
        private readonly CancellationTokenRegistration _onCancel;

        public Caller(CancellationToken cancellationToken) => _onCancel = cancellationToken.UnsafeRegister(
            static (caller, token) => ((Caller)caller!).TrySetCanceled(token), this);

        public bool MayMove { get; init; }

        public void End(EtcdException? failure)
        {
            _onCancel.Unregister();
            if (failure is null)
                TrySetResult();
            else
                TrySetException(failure);
        }
    }
}
