using RaftKv.Etcd.Calls;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Exit;

/// <summary>
/// Bounds the waits of an <see cref="ExitQueue"/>. While calls wait, it ends those whose clients have stopped reading,
/// and refuses the waiters of a connection that gets no room. While none waits, a client may pause as long as it likes.
/// </summary>
internal sealed class StallMonitor : IDisposable
{
    private const int LooksPerTimeout = 4;

    /// <summary>A waiter outlasts the stalled calls before it, and the calls that got their room.</summary>
    private const int TimeoutsOfWaiter = 3;

    private readonly ExitQueue _queue;
    private readonly TimeProvider _time;
    private readonly TimeSpan _stallTimeout;
    private readonly TimeSpan _waiterTimeout;
    private readonly ITimer _timer;
    private bool _isArmed;
    private bool _hasRefused;

    public StallMonitor(ExitQueue queue, TimeProvider time, TimeSpan stallTimeout, TimeSpan requestTimeout)
    {
        _queue = queue;
        _time = time;
        _stallTimeout = stallTimeout;
        ShortTimeout = requestTimeout / 5 < stallTimeout ? requestTimeout / 5 : stallTimeout;
        _waiterTimeout = requestTimeout + (TimeoutsOfWaiter * stallTimeout);
        _timer = time.CreateIdleTimer(Look);
    }

    /// <summary>How long a stream of watches may hold up a fast one.</summary>
    public TimeSpan ShortTimeout { get; }

    /// <summary>Looks regularly, until no call waits.</summary>
    public void Start()
    {
        if (_isArmed)
            return;
        _isArmed = true;
        _timer.FireIn(ShortTimeout / LooksPerTimeout);
    }

    /// <summary>Counts a refused answer like one that waits, so that its retry finds the stalled calls gone.</summary>
    public void OnRefusal()
    {
        _hasRefused = true;
        Start();
    }

    /// <summary>Stops for good, and ends the calls that wait.</summary>
    public void Dispose()
    {
        _isArmed = true;
        _timer.Dispose();
        foreach (var waiter in _queue.Waiting.SelectMany(share => share.Waiters).ToList())
            waiter.Reservation.Call.CancelSoon(EtcdException.Stopped());
    }

    private void Look()
    {
        _isArmed = false;
        // Other uses free memory without telling the queue.
        _queue.AdmitWaiters();
        if (_queue.Waiting.Count == 0 && !_hasRefused)
            return;
        EndStalledCalls();
        _hasRefused = false;
        if (_queue.Use == MemoryUse.Answers)
            RefuseOverdueWaiters();
        Start();
    }

    private void EndStalledCalls()
    {
        var now = _time.GetTimestamp();
        foreach (var holder in _queue.Holders)
            holder.LookAtProgress(now);
        var hasNoTurn = _queue.Room is { HasTurn: false };
        var holdsUpFastWatch = hasNoTurn && _queue.Waiting.Any(share => !share.Waiters.Peek().Reservation.IsSlow);
        var isBlockingOthers = _hasRefused || hasNoTurn || _queue.Waiting.Any(share => share.Holders == 0);
        var stalled = _queue.Holders
            .Where(holder => isBlockingOthers || holder.Share.Waiters.Count > 0)
            .Where(holder => holder.TookAt is { } tookAt
                && _time.GetElapsedTime(Math.Max(tookAt, holder.Share.TookAt), now) >= TimeoutOf(holder));
        foreach (var call in stalled.Select(holder => holder.Call).ToList())
            End(call);

        // A watch resumes without losing a change, so it gives way sooner if it holds up a fast one. But a slow reader
        // looks stalled for that long too, and would lose every further attempt.
        TimeSpan TimeoutOf(Reservation holder) =>
            holdsUpFastWatch && !holder.IsSlow && !holder.Call.IsResumed ? ShortTimeout : _stallTimeout;
    }

    /// <summary>The code "unavailable" does not deny that a write was applied.</summary>
    private void End(Call call)
    {
        call.Connection.CloseIfStalled();
        if (call.IsEnding)
            return;
        _queue.Memory.Refusals.Add(RefusalCause.StalledClient);
        var unread = _queue.Use == MemoryUse.Events ? "watches" : "answers";
        call.CancelSoon(EtcdException.Of(GrpcStatus.Unavailable, $"the client does not read its {unread}"));
    }

    private void RefuseOverdueWaiters()
    {
        var overdue = _queue.Waiting
            .Where(share => _time.GetElapsedTime(Math.Max(share.AdmittedAt, share.TookAt)) >= _waiterTimeout)
            .SelectMany(share => share.Waiters)
            .Where(waiter => !waiter.IsGone);
        foreach (var waiter in overdue.ToList())
            waiter.Reservation.Call.CancelSoon(_queue.Memory.Refuse());
    }
}
