using System.Reflection;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// A running program on a simulated host. All that belongs to the process, such as its timers, open files and static
/// fields, ends with it.
/// </summary>
internal sealed class ProgramProcess
{
    private const int BurstItems = 10_000;
    private const long ItemTicks = 10 * TimeSpan.TicksPerMicrosecond;

    private static readonly Type _timerQueue = HookTable.CoreType("System.Threading.TimerQueue");
    private static readonly Array _timerQueues = (Array)_timerQueue
        .GetProperty("Instances", BindingFlags.Static | BindingFlags.NonPublic | BindingFlags.Public)!.GetValue(null)!;

    private static readonly Action<object, Thread> _dispatch = HookTable.Original<Action<object, Thread>>(
        HookTable.CoreType("System.Threading.ThreadPoolWorkQueue"), "DispatchWorkItem");

    private static readonly Action<Thread> _resetContext =
        HookTable.Original<Action<Thread>>(typeof(ExecutionContext), "ResetThreadPoolThread");

    private static readonly Action<Thread> _resetThread =
        HookTable.Original<Action<Thread>>(typeof(Thread), "ResetThreadPoolThread");

    private static readonly Action<Thread, bool> _setPoolThread =
        HookTable.Original<Action<Thread, bool>>(typeof(Thread), "set_IsThreadPoolThread");

    private readonly List<Carrier> _blocked = [];
    private readonly object?[] _statics = HookTable.NewStatics();
    private readonly FrameworkStatics _frameworkStatics = new();
    private readonly PendingLookups _lookups = new();
    private readonly SendOrPostCallback _runItem;
    private readonly Action<object?> _runItemInside;
    private long _nextItemTicks = long.MinValue;
    private int _deaths;
    private int _exitCode;
    private readonly SortedSet<nint> _freeDescriptors = [];
    private nint _nextDescriptor = FirstDescriptor;

    public ProgramProcess(ProgramHost host, NodePlatform platform)
    {
        (Host, Loop, Network) = (host, (SimLoop)platform.Loop, platform.Network);
        Build = host.Build;
        Files = new ProcessFiles(this, host.Files);
        Sockets = new ProcessSockets(this);
        Polls = new ProcessPolls(this);
        Timers = new ProcessTimers(this, platform.Time);
        (Entropy, StartTicks) = (host.Entropy, Scheduler.NowTicks);
        Console = new ProcessConsole(this);
        Signals = new ProcessSignals(this);
        Start = new StartWatch(Scheduler);
        FailedStart = host.IsClient ? null : new FailedStart(this);
        Threads = new ProcessThreads(this);
        Pool = new ProcessPool(this, RunItem);
        Initializers = new TypeInitializers(this, _statics);
        FaultedTasks = new FaultedTasks(this);
        Preemption = host.SwitchesThreads ? new Preemption(this) : null;
        _runItem = OfferItem;
        _runItemInside = static item =>
        {
            var thread = Thread.CurrentThread;
            _dispatch(item!, thread);
            _resetContext(thread);
            _resetThread(thread);
        };
        // The timers of the process that used this place before must not fire in this one.
        _timerQueues.SetValue(NewTimerQueue(host.Node.Index), host.Node.Index);
    }

    /// <summary>
    /// The first descriptor of a simulated file or socket. Smaller ones belong to real files. It is not larger, because
    /// some programs compare descriptors with the number of files that they may open.
    /// </summary>
    public const nint FirstDescriptor = 500;

    /// <summary>The process whose code runs now, or ran last.</summary>
    public static ProgramProcess Current { get; private set; } = null!;

    public static Carriers Carriers { get; } = new();

    public ProgramHost Host { get; }
    public BuildAge Build { get; }
    public SimLoop Loop { get; }
    public INetwork Network { get; }
    public ProcessFiles Files { get; }
    public ProcessSockets Sockets { get; }
    public ProcessPolls Polls { get; }
    public ProcessTimers Timers { get; }
    public ProcessConsole Console { get; }
    public ProcessSignals Signals { get; }
    public ProcessThreads Threads { get; }
    public ProcessPool Pool { get; }
    public TypeInitializers Initializers { get; }
    public FaultedTasks FaultedTasks { get; }
    public StartWatch Start { get; }
    public IDecisions Entropy { get; }
    public SimTime Clock => Host.Node.Time;
    public Scheduler Scheduler => Host.World.Scheduler;

    /// <summary>The clock by which the program's time-outs end, in ticks of 100 ns.</summary>
    public long NowTicks => Clock.ElapsedTicks;

    /// <summary>Null in a seed without the fault <c>threads</c>.</summary>
    public Preemption? Preemption { get; }

    /// <summary>The generator behind <c>Random.Shared</c>, which the runtime creates for each thread.</summary>
    public object? Random { get; set; }

    /// <summary>The environment variables; null until the program asks for one.</summary>
    public Dictionary<string, string>? Variables { get; set; }

    /// <summary>The objects that stand for types and strings in this process's <c>lock</c> statements.</summary>
    public Dictionary<object, object> Locks { get; } = new(ReferenceEqualityComparer.Instance);

    public NativeRandom NativeRandom => field ??= NativeRandom.Of(Host);

    /// <summary>Null until the program calls SQLite.</summary>
    public ProcessSqlite? Sqlite { get; set; }

    /// <summary>See <see cref="PoolHooks.UsesWaitThreads"/>.</summary>
    public object? WaitThreads { get; set; }

    /// <summary>The mutexes that have a name.</summary>
    public Dictionary<string, NamedMutex> Mutexes { get; } = [];

    /// <summary>How many objects of each type have got a hash code.</summary>
    public Dictionary<nint, int> HashedObjects { get; } = [];

    /// <summary>The objects of .NET's generic host that the program has built.</summary>
    public List<object> GenericHosts { get; } = [];

    /// <summary>True if the process is about to end, because one of its background services has thrown.</summary>
    public bool HasFailedService { get; set; }

    /// <summary>Null if only the exit code counts.</summary>
    public FailedStart? FailedStart { get; }

    /// <summary>The time from the start of the world to that of the process.</summary>
    public long StartTicks { get; }

    /// <summary>This process's <see cref="Environment.ExitCode"/>. The runtime holds that of the current one.</summary>
    public int ExitCode => Current == this ? Environment.ExitCode : _exitCode;

    public bool HasEnded => Loop.IsStopped;

    /// <summary>Makes the current thread look like one of the thread pool.</summary>
    public static void PrepareThread() => _setPoolThread(Thread.CurrentThread, true);

    /// <summary>Returns the lowest free descriptor, as Linux does.</summary>
    public nint NextDescriptor()
    {
        if (_freeDescriptors.Count == 0)
            return _nextDescriptor++;
        var lowest = _freeDescriptors.Min;
        _freeDescriptors.Remove(lowest);
        return lowest;
    }

    public void FreeDescriptor(nint descriptor) => _freeDescriptors.Add(descriptor);

    /// <summary>Queues an item for the thread pool of this process.</summary>
    /// <remarks>
    /// Items take no time, so a loop with <c>await Task.Yield()</c> would stop the clock for ever. Therefore the pool
    /// runs <see cref="BurstItems"/> at once, and further ones at a fixed rate.
    /// </remarks>
    public void QueueItem(object item)
    {
        _nextItemTicks = Math.Max(_nextItemTicks, Scheduler.NowTicks - (BurstItems * ItemTicks)) + ItemTicks;
        var work = new Work(Loop, _runItem, item, 0);
        if (_nextItemTicks <= Scheduler.NowTicks)
            Scheduler.Enqueue(work);
        else
            QueueLater(work);
    }

    /// <summary>Runs code of the program on the current thread.</summary>
    public void Run(Action<object?> code, object? state)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        MakeCurrent();
        Threads.BeginWork();
        try
        {
            using (HookTable.Enter())
                code(state);
        }
        catch (ProcessEndedException)
        {
        }
        catch (ThreadAbortException)
        {
            Scheduler.Fail(Loop, ProgramWatchdog.Accept());
        }
        catch (Exception failure)
        {
            Fail(failure);
        }

        SynchronizationContext.SetSynchronizationContext(Loop);
        LockHooks.Released();
        Pool.StartQueued();
    }

    /// <summary>Lets a new thread of the program begin after the current callback.</summary>
    public void StartThread(Carrier carrier)
    {
        _blocked.Add(carrier);
        Scheduler.Enqueue(new Work(Loop, (SendOrPostCallback)(_ => Carriers.Resume(carrier)), null, 0));
    }

    /// <summary>Runs a thread of the program from its beginning to its end.</summary>
    public void RunThread(Carrier carrier, Action<object?> code, object? argument)
    {
        _blocked.Remove(carrier);
        Carriers.Adopt();
        if (!HasEnded)
            Run(code, argument);
    }

    /// <summary>Blocks the current thread, which runs code of this process.</summary>
    public void Block(Waiter waiter)
    {
        var thread = Threads.Current;
        ProgramWatchdog.Current.Check(this, thread.Cpu);
        thread.Waiter = waiter;
        if (waiter.Reason != WaitReason.Processor)
            thread.Burst.Reset();
        Initializers.SetVisible(thread, false);
        _blocked.Add(waiter.Carrier);
        LockHooks.Released();
        Pool.StartQueued();

        Carriers.Block();

        _blocked.Remove(waiter.Carrier);
        Initializers.SetVisible(thread, true);
        thread.Waiter = null;
        thread.Cpu.AfterWait(waiter.Reason, Scheduler.NowTicks - waiter.SinceTicks);
        Threads.Current = thread;
        MakeCurrent();
        ThrowIfEnded();
    }

    /// <summary>Blocks the current thread for the time that a system call takes.</summary>
    public void Sleep(long ticks) => new Waiter(this).Delay(ticks);

    /// <summary>Lets other threads run for a time in which the current one counts as running, too.</summary>
    public void Compute(long ticks)
    {
        var poolThreads = Threads.Current.IsDedicated ? 0 : 1;
        Pool.Computing += poolThreads;
        new Waiter(this, WaitReason.Processor).Delay(ticks);
        Pool.Computing -= poolThreads;
    }

    /// <exception cref="ProcessEndedException">The process has ended.</exception>
    public void ThrowIfEnded()
    {
        if (!HasEnded)
            return;
        // Code that catches every exception and tries again would never end. Give up on its thread.
        if (++_deaths > 10_000)
            Carriers.Abandon();
        throw new ProcessEndedException();
    }

    /// <summary>Ends the process as <c>Environment.Exit</c> does.</summary>
    public void Exit(int code)
    {
        if (HasEnded)
            return;
        Console.Flush();
        Host.Exited(this, code);
    }

    /// <summary>Ends the process because of an exception that nothing in the program has caught.</summary>
    public void Fail(Exception failure)
    {
        if (HasEnded)
            return;
        Console.Flush();
        Host.Crashed(this, failure);
    }

    /// <summary>Ends the code that is still blocked, after the process has ended and the world has run.</summary>
    public void Unwind()
    {
        // More threads may be in an endless loop, and this worker runs no further seed.
        if (ProgramWatchdog.Current.HasStoppedSeed)
            return;
        while (_blocked.Count > 0)
            Carriers.Finish(_blocked[^1]);
    }

    private static object NewTimerQueue(int index)
    {
        const BindingFlags Any = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public;
        var queue = Activator.CreateInstance(_timerQueue, Any, null, [index], null)!;
        // The constructor has read the real clock. That would make seeds depend on the uptime of this machine.
        _timerQueue.GetField("_currentAbsoluteThreshold", Any)!.SetValue(queue, 0L);
        return queue;
    }

    private void QueueLater(Work work) =>
        Host.World.After(new TimeSpan(_nextItemTicks - Scheduler.NowTicks), () => Scheduler.Enqueue(work));

    /// <summary>Timers do not queue behind busy threads, which may compute until a timer cancels them.</summary>
    private void OfferItem(object? item)
    {
        if (item?.GetType() != _timerQueue)
            Pool.RunOrQueue(item);
        else
            RunItem(item);
    }

    private void RunItem(object? item)
    {
        var loop = ParallelLoop.Of(this, item);
        if (loop?.TryBegin(item!) == false)
            return;
        Run(_runItemInside, item);
        loop?.End();
        Preemption?.AfterItem();
    }

    private void MakeCurrent()
    {
        Preemption?.BeginTurn();
        if (Current == this)
            return;
        Current?._exitCode = Environment.ExitCode;
        Environment.ExitCode = _exitCode;
        Current = this;
        HookTable.SetStatics(_statics);
        _frameworkStatics.Activate();
        Sqlite?.Activate();
        _lookups.Activate();
    }
}
