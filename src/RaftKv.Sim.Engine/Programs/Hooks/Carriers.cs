using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The real threads on which a world with programs runs. Only one of them runs at any time. The others are blocked in
/// program code, or idle: then they can go on with the world's scheduler.
/// </summary>
/// <remarks>
/// When program code blocks, its thread hands over to an idle one, which goes on with the scheduler. When the wait is
/// over, that one resumes the blocked thread and becomes idle itself, somewhere in the middle of the scheduler's loop.
/// So threads change only when code really blocks, or when a fault asks for it.
/// </remarks>
internal sealed class Carriers : ICarriers
{
    private readonly Stack<Carrier> _idle = [];
    private Scheduler? _scheduler;
    private long _switches;
    private bool _isRetiring;

    /// <summary>The thread outside the world that waits until the world has run.</summary>
    private Carrier? _driver;

    /// <summary>The thread that has just handed over for the last time; null: none.</summary>
    private ExitingThread? _exiting;

    /// <summary>A number that grows as long as the world goes on.</summary>
    public long Progress => (_scheduler?.EventCount ?? 0) + _switches;

    public bool IsRunning => _scheduler?.IsRunning == true;

    /// <summary>The thread that runs now.</summary>
    public Thread? Running { get; private set; }

    public void Run(Scheduler scheduler)
    {
        (_scheduler, _driver) = (scheduler, Carrier.Current);
        HandOver();
        _driver.Park();
        scheduler.Adopt();
    }

    /// <summary>Blocks the current thread until <see cref="Resume"/>. Other threads go on meanwhile.</summary>
    public void Block()
    {
        HandOver();
        Carrier.Current.Park();
        Adopt();
    }

    /// <summary>Lets a blocked thread go on. The current one becomes idle.</summary>
    public void Resume(Carrier blocked)
    {
        var me = Carrier.Current;
        _idle.Push(me);
        blocked.Resume();
        me.Park();
        Adopt();
    }

    /// <summary>Lets another thread go on with the scheduler. The current one becomes idle.</summary>
    public void Rotate() => Resume(TakeIdle());

    /// <summary>Hands over because the current thread is about to end. The world goes on when it is gone.</summary>
    public void Exit()
    {
        if (IsRunning)
            _exiting = new ExitingThread();
        Leave();
    }

    /// <summary>Gives up the current thread, whose code does not end. It never returns.</summary>
    public void Abandon()
    {
        Leave();
        Thread.Sleep(Timeout.Infinite);
    }

    /// <summary>Lets a blocked thread end its work after the world has run, and waits for it.</summary>
    public void Finish(Carrier blocked)
    {
        _driver = Carrier.Current;
        blocked.Resume();
        _driver.Park();
        _scheduler!.Adopt();
    }

    /// <summary>
    /// Ends the idle threads after a world has run. The framework keeps generators, buffers and work items for each
    /// thread, and the next seed must not find them.
    /// </summary>
    public void Retire()
    {
        _isRetiring = true;
        while (_idle.TryPop(out var idle))
            Finish(idle);
        _isRetiring = false;
    }

    /// <summary>Tells the scheduler and the watchdog that the current thread runs now.</summary>
    public void Adopt()
    {
        Running = Thread.CurrentThread;
        _exiting?.AwaitEnd();
        _exiting = null;
        _switches++;
        _scheduler!.Adopt();
    }

    /// <summary>Hands over for the last time.</summary>
    private void Leave()
    {
        if (_scheduler!.IsRunning)
            HandOver();
        else
            _driver!.Resume();
    }

    private void HandOver() => TakeIdle().Resume();

    private Carrier TakeIdle()
    {
        if (!_idle.TryPop(out var next))
        {
            next = new Carrier();
            new Thread(Carry) { IsBackground = true, Name = ".NET TP Worker" }.UnsafeStart(next);
        }

        return next;
    }

    private void Carry(object? carrier)
    {
        var me = (Carrier)carrier!;
        me.Adopt();
        ProgramProcess.PrepareThread();
        for (var isNeeded = true; isNeeded;)
        {
            me.Park();
            Adopt();
            while (_scheduler!.IsRunning)
                _scheduler.Go();
            isNeeded = !_isRetiring;
            if (isNeeded)
                _idle.Push(me);
            _driver!.Resume();
        }
    }
}
