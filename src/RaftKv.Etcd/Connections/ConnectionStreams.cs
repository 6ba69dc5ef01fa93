using RaftKv.Scheduling;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// Follows the streams that Kestrel has for one HTTP/2 connection, and counts those without a call. When the
/// <see cref="StreamBudget"/> is used up, the next request waits for one of the connection's own calls to end. Any
/// thread may use this class.
/// </summary>
/// <remarks>
/// Kestrel creates a stream before its call begins, and keeps it for five seconds afterwards: as a spare for the next
/// call, or draining if the client could still send. It has no event for that, so <c>KeptStreamTests</c> checks it.
/// </remarks>
internal sealed class ConnectionStreams : IDisposable
{
    /// <summary>The size of Kestrel's pool for one connection.</summary>
    public const int MostSpares = 100;

    /// <summary>Kestrel's five seconds, and the interval at which it looks.</summary>
    public static readonly TimeSpan KeepTime = TimeSpan.FromSeconds(6);

    /// <summary>
    /// How long a request waits for a call to end. The calls may need a window update or data that comes behind it.
    /// </summary>
    private static readonly TimeSpan _waitTime = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly StreamBudget _budget;
    private readonly MemoryHold _idleMemory;
    private readonly MemoryHold _drainingMemory;
    private readonly TimeProvider _time;
    private readonly ITimer _expiry;

    // The ids of the streams whose calls have not begun, and the times at which the kept streams have ended.
    private readonly Queue<int> _opened = [];
    private readonly List<long> _spares = [];
    private readonly Queue<long> _draining = [];
    private TaskCompletionSource<bool>? _changed;
    private int _lastId;
    private long _lastOpenedAt;
    private int _shortCalls;
    private int _budgeted;
    private bool _areCallsSlow;
    private bool _isExpiryDue;
    private bool _isDisposed;

    public ConnectionStreams(StreamBudget budget, MemoryAccount memory, TimeProvider time)
    {
        _budget = budget;
        _time = time;
        _idleMemory = new MemoryHold(memory, MemoryUse.Connections);
        _drainingMemory = new MemoryHold(memory, MemoryUse.Requests);
        _expiry = time.CreateTimer(_ => Expire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The number of streams that Kestrel keeps because their requests have not ended.</summary>
    public int Draining => (int)(_drainingMemory.Bytes / StreamBudget.StreamBytes);

    /// <summary>Whether the calls in progress all have streams from the budget.</summary>
    public bool IsPaced => !Volatile.Read(ref _areCallsSlow);

    private bool MayOpen => _spares.Count > 0
        || _opened.Count + (_areCallsSlow ? 0 : _shortCalls) < PortConnection.GuaranteedCalls
        || _budget.HasRoom;

    /// <summary>Decides whether Kestrel may get the headers of a stream, and counts that stream if it is new.</summary>
    public bool TryOpen(int id)
    {
        lock (_gate)
        {
            if (id <= _lastId)
                return true;
            if (!MayOpen)
                return false;
            _lastId = id;
            _lastOpenedAt = _time.GetTimestamp();
            _opened.Enqueue(id);
            if (_spares.Count > 0)
                _spares.RemoveAt(_spares.Count - 1);
            Update();
            return true;
        }
    }

    /// <summary>Waits until <see cref="TryOpen"/> may succeed.</summary>
    public async Task WaitAsync()
    {
        var changed = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (MayOpen)
                return;
            _changed = changed;
        }

        using var timer = _time.CreateTimer(
            _ => changed.TrySetResult(false), null, _waitTime, Timeout.InfiniteTimeSpan);
        if (await changed.Task)
            return;
        lock (_gate)
        {
            // Further calls are admitted or refused like all others. A stream that was reset never gets a call.
            _areCallsSlow = true;
            _opened.Clear();
            Update();
        }
    }

    /// <summary>Notes that a stream has got its call.</summary>
    public void BeginCall(int id)
    {
        lock (_gate)
        {
            while (_opened.TryPeek(out var first) && first <= id)
                _opened.Dequeue();
            _shortCalls++;
            Update();
        }
    }

    /// <summary>Notes that a call may wait for ever, so that no request waits for its end.</summary>
    public void BeginWaiting()
    {
        lock (_gate)
        {
            _shortCalls--;
            Update();
        }
    }

    /// <summary>Notes that a call has ended while its client could still send.</summary>
    public void AddDraining()
    {
        lock (_gate)
        {
            _draining.Enqueue(_time.GetTimestamp());
            Update();
        }
    }

    /// <summary>Notes that the connection has taken the last byte of a call.</summary>
    public void EndCall(bool wasWaiting)
    {
        lock (_gate)
        {
            _shortCalls -= wasWaiting ? 0 : 1;
            _areCallsSlow &= _shortCalls >= PortConnection.GuaranteedCalls;
            if (_spares.Count < MostSpares)
                _spares.Add(_time.GetTimestamp());
            Update();
        }
    }

    /// <summary>Releases all streams, because the connection has closed.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _expiry.Dispose();
            _idleMemory.Dispose();
            _drainingMemory.Dispose();
            _budget.Add(-_budgeted);
            _budgeted = 0;
        }
    }

    private bool IsExpired(long since) => _time.GetElapsedTime(since) >= KeepTime;

    private void Expire()
    {
        lock (_gate)
        {
            _isExpiryDue = false;
            _spares.RemoveAll(IsExpired);
            while (_draining.TryPeek(out var first) && IsExpired(first))
                _draining.Dequeue();
            // These were reset before their calls began, and no later call has shown that.
            if (IsExpired(_lastOpenedAt))
                _opened.Clear();
            Count();
        }
    }

    private void Update()
    {
        Count();
        _changed?.TrySetResult(true);
        _changed = null;
    }

    private void Count()
    {
        if (_isDisposed)
            return;
        var idle = _opened.Count + _spares.Count;
        _idleMemory.Resize((long)idle * StreamBudget.StreamBytes);
        _drainingMemory.Resize((long)_draining.Count * StreamBudget.StreamBytes);
        if (idle + _shortCalls != _budgeted)
            _budget.Add(idle + _shortCalls - _budgeted);
        _budgeted = idle + _shortCalls;
        if (_isExpiryDue || idle + _draining.Count == 0)
            return;
        _isExpiryDue = true;
        _expiry.Change(KeepTime / 6, Timeout.InfiniteTimeSpan);
    }
}
