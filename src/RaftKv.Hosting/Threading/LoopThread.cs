using RaftKv.Client;
using RaftKv.Platform;

namespace RaftKv.Hosting.Threading;

/// <summary>
/// A loop on its own thread. One turn handles the input of its sockets, runs the posted callbacks, then the due timers,
/// then the actions for the end of the turn (such as sending everything that the turn has queued in one system call).
/// </summary>
internal sealed class LoopThread : NodeLoop, IThreadedLoop, IDisposable
{
    private readonly Action<Exception> _failed;
    private readonly ILoopPoller _poller;
    private readonly ManualResetEventSlim _ended = new();
    private readonly object _gate = new();
    private readonly List<Action> _endOfTurn = [];
    private List<Posted> _inbox = [];
    private List<Posted> _turn = [];
    private volatile bool _stopped;
    private volatile bool _isAsleep;
    private volatile int _threadId;

    /// <summary>Starts the thread.</summary>
    /// <param name="name">The thread's name.</param>
    /// <param name="failed">
    /// Called on the loop's thread with an exception that nothing has caught. The loop has stopped by then.
    /// </param>
    /// <param name="isPortable">
    /// Whether to leave the sockets to the runtime, as on all systems but Linux.
    /// </param>
    /// <param name="clock">The source of time stamps; <see langword="null"/>: the machine's clock.</param>
    public LoopThread(string name, Action<Exception> failed, bool isPortable = false, TimeProvider? clock = null)
    {
        _failed = failed;
        _poller = OperatingSystem.IsLinux() && !isPortable ? new SocketPoller(this) : new SignalPoller();
        Timers = new LoopTimers(this, clock ?? TimeProvider.System);
        Turns = new TurnDurations(TimeProvider.System);
        var thread = Cultures.CreateThread(name, Run);
        _threadId = thread.ManagedThreadId;
        thread.UnsafeStart();
    }

    /// <summary>The cultures of the loop's creator. Each thread that runs the loop must have them.</summary>
    public ThreadCultures Cultures { get; } = ThreadCultures.Current;

    /// <summary>The clock whose timers run on this loop.</summary>
    public LoopTimers Timers { get; }

    /// <summary>Waits for the sockets of this loop; <see langword="null"/> if the runtime does that.</summary>
    public SocketPoller? Sockets => _poller as SocketPoller;

    /// <summary>How long turns last.</summary>
    public TurnDurations Turns { get; }

    /// <inheritdoc/>
    public override bool IsCurrent => Environment.CurrentManagedThreadId == _threadId;

    /// <inheritdoc/>
    public override bool IsStopped => _stopped;

    /// <summary>Whether callbacks wait for the next turn.</summary>
    public bool HasPosted
    {
        get
        {
            lock (_gate)
                return _inbox.Count > 0;
        }
    }

    /// <summary>
    /// Called on the loop's thread after each turn. It may block, if another thread then takes over the loop.
    /// </summary>
    public Action? BetweenTurns { get; set; }

    /// <summary>Called on the loop's thread after its last turn.</summary>
    public Action? Ended { get; init; }

    /// <inheritdoc/>
    public void CancelElsewhere(CancellationTokenSource source)
    {
        _ = Task.Factory.StartNew(
            source.Cancel, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        // The source sets this handle before it runs the first callback.
        source.Token.WaitHandle.WaitOne();
    }

    /// <inheritdoc/>
    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_gate)
        {
            if (_stopped)
                return;
            _inbox.Add(new Posted(d, state));
            if (!_isAsleep)
                return;
            _isAsleep = false;
        }

        // Outside the lock: the loop takes it as soon as it wakes.
        Wake();
    }

    /// <summary>Runs <paramref name="action"/> at the end of this turn. Call it on the loop only.</summary>
    public void AtEndOfTurn(Action action) => _endOfTurn.Add(action);

    /// <summary>Drops all posted callbacks. The thread ends after the callback that is running.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _stopped = true;
            _inbox.Clear();
        }

        Wake();
    }

    /// <summary>Stops the loop. Waits for its last turn, unless it is called on the loop.</summary>
    public void Dispose()
    {
        Stop();
        if (!IsCurrent)
            _ended.Wait();
    }

    /// <summary>
    /// Makes the calling thread the loop's. Call it while the present thread is in <see cref="BetweenTurns"/>, and then
    /// <see cref="Run"/>, or return from <see cref="BetweenTurns"/>.
    /// </summary>
    public void TakeOver() => _threadId = Environment.CurrentManagedThreadId;

    /// <summary>Runs the loop on this thread until it stops or another thread takes over.</summary>
    public void Run()
    {
        SetSynchronizationContext(this);
        try
        {
            while (WaitForTurn())
            {
                TurnNumber++;
                Turns.Begin();
                TakeInput();
                // Handle what arrived during a long turn before the timers that fell due in it. Otherwise a busy node
                // would take its own delay for the silence of its peers.
                if (Timers.MillisecondsUntilDue() == 0 && !_stopped)
                {
                    _poller.Wait(0);
                    TakeInput();
                }

                if (_stopped)
                    break;
                Timers.RunDue();
                for (var i = 0; i < _endOfTurn.Count && !_stopped; i++)
                    _endOfTurn[i]();
                _endOfTurn.Clear();
                Turns.End();
                BetweenTurns?.Invoke();
                if (!IsCurrent)
                    return;
            }
        }
#pragma warning disable CA1031 // After any unexpected exception the node must stop.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Stop();
            _failed(exception);
        }

        _poller.Dispose();
        Ended?.Invoke();
        _ended.Set();
    }

    private void Wake()
    {
        try
        {
            _poller.Wake();
        }
        catch (ObjectDisposedException)
        {
            // The loop has ended in the meantime.
        }
    }

    /// <summary>Waits until there is something to do.</summary>
    /// <returns><see langword="false"/> if the loop has stopped.</returns>
    private bool WaitForTurn()
    {
        int sleepMs;
        lock (_gate)
        {
            sleepMs = _stopped || _inbox.Count > 0 ? 0 : Timers.MillisecondsUntilDue();
            _isAsleep = sleepMs != 0;
        }

        _poller.Wait(sleepMs);
        _isAsleep = false;
        return !_stopped;
    }

    /// <summary>Handles the input of the sockets, then runs the callbacks posted until now.</summary>
    private void TakeInput()
    {
        _poller.HandleInput();
        _turn.Clear();
        lock (_gate)
            (_inbox, _turn) = (_turn, _inbox);
        foreach (var posted in _turn)
        {
            if (_stopped)
                return;
            posted.Callback(posted.State);
        }
    }

    private readonly record struct Posted(SendOrPostCallback Callback, object? State);
}
