using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>
/// The calls of a channel that have no result yet. Each ends with its response, its cancellation or its time-out. Use
/// it on the loop only.
/// </summary>
/// <param name="platform">The loop and the clock.</param>
/// <param name="expired">Returns the result of a call whose time is over.</param>
internal sealed class PendingCalls(NodePlatform platform, Func<RpcResult> expired) : IDisposable
{
    private readonly Dictionary<ulong, PendingCall> _calls = [];
    private readonly PriorityQueue<ulong, (long Deadline, ulong Correlation)> _deadlines = new();
    private ITimer? _timer;
    private long? _progressAt;
    private long _timerDue = long.MaxValue;

    /// <summary>The number of calls.</summary>
    public int Count => _calls.Count;

    /// <summary>Whether a call has no result yet.</summary>
    public bool Contains(ulong correlation) => _calls.ContainsKey(correlation);

    /// <summary>Whether a call expects any bytes and not a <see cref="KeyValue.KvReply"/>.</summary>
    public bool ExpectsBytes(ulong correlation) =>
        _calls.TryGetValue(correlation, out var call) && call.ExpectsBytes;

    /// <summary>Adds a call. Do so before it can get a result.</summary>
    public Task<RpcResult> Add(ulong correlation, bool expectsBytes = false, GroupId? commandOf = null)
    {
        var call = new PendingCall(this, correlation) { ExpectsBytes = expectsBytes, CommandOf = commandOf };
        _calls.Add(correlation, call);
        return call.Task;
    }

    /// <summary>Lets the time-out of each call begin anew, as far as its extension allows.</summary>
    public void NoteProgress() => _progressAt = platform.Time.GetTimestamp();

    /// <summary>Ends a call after a time, or when the caller cancels. Does nothing if it has a result.</summary>
    public void Limit(ulong correlation, TimeSpan timeout, TimeSpan extension, CancellationToken cancellationToken)
    {
        if (!_calls.TryGetValue(correlation, out var call))
            return;
        (call.Timeout, call.Extension) = (timeout, extension);
        var deadline = Deadline.After(platform.Time, timeout);
        // Drop the deadlines of calls that have ended, or they would pile up for a whole time-out.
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
        if (_calls.Remove(correlation, out var call))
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
        var commands = _calls.Where(call => call.Value.CommandOf == group).Select(call => call.Key).Order().ToArray();
        foreach (var correlation in commands)
            Complete(correlation, expired());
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
            if (!TryExtend(correlation, deadline))
                Complete(correlation, expired());
        }
    }

    private bool TryExtend(ulong correlation, long deadline)
    {
        if (_progressAt is not { } progressAt)
            return false;
        var call = _calls[correlation];
        var allowed = call.Extension - platform.Time.GetElapsedTime(deadline);
        var wanted = call.Timeout - platform.Time.GetElapsedTime(progressAt);
        var granted = wanted < allowed ? wanted : allowed;
        if (granted <= TimeSpan.Zero)
            return false;
        call.Extension = allowed - granted;
        _deadlines.Enqueue(correlation, (Deadline.After(platform.Time, granted), correlation));
        return true;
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

        public bool ExpectsBytes { get; init; }

        /// <summary>The group of a command; <see langword="null"/> for other requests.</summary>
        public GroupId? CommandOf { get; init; }

        public TimeSpan Timeout { get; set; }

        /// <summary>How much later the deadline may still become.</summary>
        public TimeSpan Extension { get; set; }

        public CancellationTokenRegistration Cancellation { get; set; }

        public Task<RpcResult> Task => _completion.Task;

        public void Cancel() => calls.Cancel(correlation);

        public void Complete(in RpcResult result)
        {
            Cancellation.Unregister();
            _completion.SetResult(result);
        }
    }
}
