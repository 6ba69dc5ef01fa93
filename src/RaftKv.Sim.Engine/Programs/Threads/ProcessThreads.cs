using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The threads of a process, from their start to their end.</summary>
internal sealed class ProcessThreads(ProgramProcess process)
{
    private readonly Dictionary<Thread, ProgramThread> _threads = [];

    /// <summary>The numbers that the program sees for its threads, by those of the runtime.</summary>
    private readonly Dictionary<int, int> _numbers = [];

    private Thread? _main;
    private Waiter? _endOfMain;
    private int _foregroundCount;
    private bool _hasMainReturned;

    /// <summary>The thread that runs now, or ran last.</summary>
    public ProgramThread Current { get; set; } = null!;

    public IEnumerable<ProgramThread> Blocked => _threads.Values.Where(thread => thread.Waiter is not null);

    public ProgramThread? Find(Thread real) => _threads.GetValueOrDefault(real);

    public ProgramThread Of(Thread real) => Find(real) ?? (_threads[real] = new ProgramThread(real));

    public int NumberOf(Thread real)
    {
        _numbers.TryAdd(real.ManagedThreadId, _numbers.Count + 1);
        return _numbers[real.ManagedThreadId];
    }

    /// <summary>Prepares the current thread for code of the program.</summary>
    public void BeginWork()
    {
        Current = Of(Thread.CurrentThread);
        Current.Burst.Reset();
        Current.Cpu.Reset();
        Current.Statics ??= HookTable.NewThreadStatics();
        HookTable.SetThreadStatics(Current.Statics);
    }

    /// <summary>
    /// Starts the main method on a thread of its own. If the method is asynchronous, the thread waits for its end, and
    /// keeps the mutexes that it has taken.
    /// </summary>
    public void StartMain(Action start)
    {
        if (process.Host.Processes is [.., var previous, _])
            previous.Threads.FreeMainThread();
        _main = new Thread(body => ((Action<object?>)body!).Invoke(null));
        _ = NumberOf(_main);
        _main.UnsafeStart(Start(_main, _ =>
        {
            start();
            AwaitEndOfMain();
        }));
    }

    /// <summary>Ends the process, unless it has foreground threads.</summary>
    public void EndMain()
    {
        _hasMainReturned = true;
        _endOfMain?.Wake();
        ExitIfDone();
    }

    /// <summary>Lets a new thread begin after the current callback.</summary>
    /// <returns>What the real thread must run in place of the program's code.</returns>
    public Action<object?> Start(Thread real, Action<object?> code)
    {
        var thread = Of(real);
        thread.IsDedicated = true;
        SetForeground(thread, !real.IsBackground);
        var carrier = new Carrier();
        process.StartThread(carrier);
        return argument =>
        {
            carrier.Adopt();
            carrier.Park();
            process.RunThread(carrier, code, argument);
            End(thread);
            ProgramProcess.Carriers.Exit();
        };
    }

    /// <summary>Follows a change of <see cref="Thread.IsBackground"/> after the start.</summary>
    public void BackgroundChanged(Thread real)
    {
        SetForeground(Of(real), !real.IsBackground);
        if (_hasMainReturned)
            process.Loop.Post(_ => ExitIfDone(), null);
    }

    private void AwaitEndOfMain()
    {
        using var outside = HookTable.Leave();
        if (_hasMainReturned)
            return;
        _endOfMain = new Waiter(process);
        _endOfMain.Wait(-1);
    }

    /// <summary>Ends the waiting main thread of an ended process, or each restart would cost a real thread.</summary>
    private void FreeMainThread()
    {
        if (_endOfMain is not null && Find(_main!) is not null)
            process.Scheduler.Enqueue(new Work(null, _endOfMain, null, 0));
    }

    private void End(ProgramThread thread)
    {
        _threads.Remove(thread.Real);
        thread.Joiners.ForEach(waiter => waiter.Wake());
        SetForeground(thread, false);
        process.Loop.Post(_ => HandleWaits.OfferAbandoned(process), null);
        ExitIfDone();
    }

    private void SetForeground(ProgramThread thread, bool isForeground)
    {
        if (thread.IsForeground == isForeground || thread.Real == _main)
            return;
        thread.IsForeground = isForeground;
        _foregroundCount += isForeground ? 1 : -1;
    }

    private void ExitIfDone()
    {
        if (_hasMainReturned && _foregroundCount == 0)
            process.Exit(process.ExitCode);
    }
}
