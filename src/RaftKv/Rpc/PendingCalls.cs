using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>
/// The calls of a channel that have no result yet. Each ends with its response, its cancellation or its timeout. Use
/// it on the loop only.
/// </summary>
/// <param name="platform">The loop and the clock.</param>
/// <param name="owner">Knows the progress of the calls.</param>
internal sealed class PendingCalls(NodePlatform platform, ICallOwner owner) : IDisposable
{
    private static readonly RpcResult _silent = RpcResult.Failed(RpcOutcome.TimedOut, "no response in time");

    private static readonly RpcResult _tooSlow = new(
        RpcOutcome.TimedOut, null, "the request advanced, but the network or the cluster was too slow")
    {
        KeepsServer = true,
    };

    private readonly Dictionary<ulong, PendingCall> _calls = [];
    private readonly PriorityQueue<ulong, (long Deadline, ulong Correlation)> _deadlines = new();
    private ITimer? _timer;
    private long _timerDue = long.MaxValue;

    /// <summary>The number of calls.</summary>
    public int Count => _calls.Count;

    private ICallOwner Owner => owner;

    /// <summary>Whether a call has no result yet.</summary>
    public bool Contains(ulong correlation) => _calls.ContainsKey(correlation);

    /// <summary>The request of a call; default if the call has a result.</summary>
    public CallRequest RequestOf(ulong correlation) => _calls.GetValueOrDefault(correlation)?.Request ?? default;

    /// <summary>Adds a call. Do so before it can get a result.</summary>
    public Task<RpcResult> Add(ulong correlation, in CallRequest request = default)
    {
        var call = new PendingCall(this, correlation) { Request = request };
        _calls.Add(correlation, call);
        return call.Task;
    }

    /// <summary>Ends a call after a time, or when the caller cancels. Does nothing if it has a result.</summary>
    public void Limit(ulong correlation, in CallTimeout timeout, CancellationToken cancellationToken)
    {
        if (!_calls.TryGetValue(correlation, out var call))
            return;
        call.Timeout = timeout;
        call.BeganAt = platform.Time.GetTimestamp();
        var deadline = Deadline.After(platform.Time, timeout.First);
        // Drop the deadlines of calls that have ended, or they would pile up for a whole timeout.
        _ = TryPeekDeadline(out _, out _);
        _deadlines.Enqueue(correlation, (deadline, correlation));
        if (deadline < _timerDue)
            SetTimer(deadline);
        if (cancellationToken.CanBeCanceled)
            call.Cancellation = cancellationToken.UnsafeRegister(static call => ((PendingCall)call!).Cancel(), call);
    }

    /// <summary>Gives a call its result, if it has none yet.</summary>
    public void Complete(ulong correlation, in RpcResult result)
    {
        if (!_calls.Remove(correlation, out var call))
            return;
        if (_calls.Count == 0)
            _deadlines.Clear();
        call.Complete(result);
    }

    /// <summary>Gives all calls the same result, in their order.</summary>
    public void CompleteAll(in RpcResult result)
    {
        var all = _calls.ToArray();
        _calls.Clear();
        _deadlines.Clear();
        Array.Sort(all, static (left, right) => left.Key.CompareTo(right.Key));
        foreach (var (_, call) in all)
            call.Complete(result);
    }

    /// <summary>Ends the time of a group's commands now, in their order.</summary>
    public void ExpireCommands(GroupId group)
    {
        var commands = _calls.Keys.Where(correlation => RequestOf(correlation).CommandOf == group).Order().ToArray();
        foreach (var correlation in commands)
            Complete(correlation, _silent);
    }

    /// <inheritdoc/>
    public void Dispose() => _timer?.Dispose();

    private void Cancel(ulong correlation)
    {
        if (platform.Loop.IsCurrent)
            Complete(correlation, RpcResult.Failed(RpcOutcome.Cancelled, "the caller cancelled"));
        else
            platform.Loop.Post(_ => Cancel(correlation), null);
    }

    private void OnTimer()
    {
        Assertions.OnLoop(platform.Loop);
        _timerDue = long.MaxValue;
        var now = platform.Time.GetTimestamp();
        while (TryPeekDeadline(out var correlation, out var deadline))
        {
            if (deadline > now)
            {
                SetTimer(deadline);
                return;
            }

            _deadlines.Dequeue();
            ExtendOrExpire(correlation);
        }
    }

    private void ExtendOrExpire(ulong correlation)
    {
        var call = _calls[correlation];
        var time = platform.Time;
        var wanted = owner.AdvancedAt(correlation, call.Timeout.IsOnlyServer) is { } at && at > call.BeganAt
            ? call.Timeout.Silence - time.GetElapsedTime(at)
            : TimeSpan.Zero;
        var allowed = call.Timeout.Longest - time.GetElapsedTime(call.BeganAt);
        if (wanted <= TimeSpan.Zero)
            Complete(correlation, _silent);
        else if (allowed <= TimeSpan.Zero)
            Complete(correlation, _tooSlow);
        else
            _deadlines.Enqueue(correlation, (Deadline.After(time, wanted < allowed ? wanted : allowed), correlation));
    }

    /// <summary>Finds the earliest deadline of the calls in progress.</summary>
    private bool TryPeekDeadline(out ulong correlation, out long deadline)
    {
        while (_deadlines.TryPeek(out correlation, out var key))
        {
            deadline = key.Deadline;
            if (_calls.ContainsKey(correlation))
                return true;
            _deadlines.Dequeue();
        }

        deadline = 0;
        return false;
    }

    private void SetTimer(long deadline)
    {
        _timerDue = deadline;
        _timer ??= platform.Time.CreateTimer(
            _ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(Deadline.Until(platform.Time, deadline), Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// One call. If its caller waits on the loop, <see cref="Complete"/> runs the caller's continuation inside. So
    /// Complete must be the last step of every method.
    /// </summary>
    [SuppressMessage("Design", "CA1001", Justification = "The registration is released on completion.")]
    private sealed class PendingCall(PendingCalls calls, ulong correlation)
    {
        private readonly TaskCompletionSource<RpcResult> _completion = new();

        public CallRequest Request { get; init; }

        public CallTimeout Timeout { get; set; }

        public long BeganAt { get; set; }

        public CancellationTokenRegistration Cancellation { get; set; }

        public Task<RpcResult> Task => _completion.Task;

        public void Cancel() => calls.Cancel(correlation);

        public void Complete(in RpcResult result)
        {
            Cancellation.Unregister();
            _completion.SetResult(calls.Owner.Ending(correlation, Request, result));
        }
    }
}
