using System.Diagnostics;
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
    private readonly Timer _expiry;

    // The ids of the streams whose calls have not begun, and the times at which the kept streams have ended.
    private readonly Queue<int> _opened = [];
    private readonly List<long> _spares = [];
    private readonly Queue<long> _draining = [];
    private TaskCompletionSource? _changed;
    private int _lastId;
    private long _lastOpenedAt;
    private int _shortCalls;
    private int _budgeted;
    private bool _areCallsSlow;
    private bool _isExpiryDue;
    private bool _isDisposed;

    public ConnectionStreams(StreamBudget budget, MemoryAccount memory)
    {
        _budget = budget;
        _idleMemory = new MemoryHold(memory, MemoryUse.Connections);
        _drainingMemory = new MemoryHold(memory, MemoryUse.Requests);
        _expiry = new Timer(static streams => ((ConnectionStreams)streams!).Expire(), this, -1, -1);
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
            _lastOpenedAt = Stopwatch.GetTimestamp();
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
        var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (MayOpen)
                return;
            _changed = changed;
        }

        await changed.Task.WaitAsync(_waitTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (changed.Task.IsCompleted)
                return;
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
            _draining.Enqueue(Stopwatch.GetTimestamp());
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
                _spares.Add(Stopwatch.GetTimestamp());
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

    private static bool IsExpired(long since) => Stopwatch.GetElapsedTime(since) >= KeepTime;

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
        _changed?.SetResult();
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
