using System.Diagnostics;
using System.Reflection;
using System.Runtime;
using RaftKv.Diagnostics;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Ends a seed whose code neither ends nor really waits, and shows where the code was. A thread that pauses now and
/// then stops at its next pause; any other is interrupted. A faster machine might have finished that code, so the seed
/// is undecided.
/// </summary>
internal sealed class ProgramWatchdog
{
    private const BindingFlags Hidden = BindingFlags.Static | BindingFlags.Instance | BindingFlags.NonPublic;
    private const int MostFrames = 12;

    /// <summary>
    /// Code that uses no CPU counts as stuck after this many times the limit, for example in a native lock. On a busy
    /// machine, good code may have to wait for a processor, too.
    /// </summary>
    private const int WallFactor = 10;

    private static readonly TimeSpan _leastWallLimit = TimeSpan.FromMinutes(10);
    private static readonly MethodInfo _abort = typeof(ControlledExecution).GetMethod("AbortThread", Hidden)!;
    private static readonly MethodInfo _reset = typeof(ControlledExecution).GetMethod("ResetAbortThread", Hidden)!;
    private static readonly MethodInfo _handle = typeof(Thread).GetMethod("GetNativeHandle", Hidden)!;

    private readonly Carriers _carriers;
    private readonly Func<bool> _isDismissed;
    private readonly Action<string> _giveUp;
    private string _reason = "";

    /// <summary>Where the interrupted code was; null: nothing was interrupted.</summary>
    private string? _stack;

    /// <param name="carriers">The threads to watch.</param>
    /// <param name="isDismissed">Whether the parent process has got a signal, or has ended.</param>
    /// <param name="giveUp">Called with the reason when code does not react to the interrupt.</param>
    public ProgramWatchdog(Carriers carriers, Func<bool> isDismissed, Action<string> giveUp)
    {
        _carriers = carriers;
        _isDismissed = isDismissed;
        _giveUp = giveUp;
        Current = this;
        // The exception itself loses its first frames when an asynchronous method catches it.
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is ThreadAbortException)
                _stack ??= Callers();
        };
        new Thread(Watch) { IsBackground = true, Name = "watchdog" }.Start();
    }

    /// <summary>The one watchdog of this worker.</summary>
    public static ProgramWatchdog Current { get; private set; } = null!;

    public bool HasStoppedSeed => _stack is not null;

    /// <inheritdoc cref="ProgramOptions.CpuLimit"/>
    public required TimeSpan Limit { get; set; }

    /// <summary>True while the run waits for its user.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>Takes the interrupt from the current thread.</summary>
    /// <returns>The failure that stops the world.</returns>
    public static InvariantViolationException Accept()
    {
        _reset.Invoke(null, null);
        return Failure();
    }

    /// <summary>Stops the world if the current thread, which is about to block, has used up its time.</summary>
    public void Check(ProgramProcess process, CpuAccount account)
    {
        // The first sample includes the work of other threads.
        var used = account.Used - StallTimer.PollInterval;
        if (used < Limit && !(used >= StallTimer.CpuAfterSignal && _isDismissed()))
            return;
        if (process.Host.World.Failure is not null)
            return;
        _reason = Describe(used < Limit ? StallTimer.CpuAfterSignal : Limit);
        _stack = Callers();
        process.Scheduler.Fail(process.Loop, Failure());
    }

    /// <summary>Takes the verdict from an interrupted seed, whatever its program made of the interrupt.</summary>
    public SeedResult Complete(SeedResult result) => Interlocked.Exchange(ref _stack, null) is not { } stack
        ? result
        : result with
        {
            Verdict = SeedVerdict.Undecided,
            Violation = $"{_reason}\n{stack}",
            Property = null,
            Exception = null,
            Stack = null,
        };

    private static InvariantViolationException Failure() =>
        new("programs give way", "the CPU limit has interrupted this code");

    /// <summary>The program's own methods, and then the method of the framework that they have called.</summary>
    private static string Callers()
    {
        using var outside = HookTable.Leave();
        var frames = new StackTrace(fNeedFileInfo: true).GetFrames();
        var first = Array.FindIndex(frames, UserFrames.IsOfProgram);
        if (first < 0)
            return ProcessCalls.Callers();
        var own = $"{new StackTrace(frames.Where(UserFrames.IsOfProgram).Take(MostFrames))}".TrimEnd();
        var called = frames[first - 1].GetMethod();
        return called?.DeclaringType is { IsVisible: true, FullName: not HookClass.Name } type
            && type != typeof(AppContext)
            ? $"{own}\n  It is inside {type}.{called.Name}."
            : own;
    }

    private static string Describe(TimeSpan cpu)
    {
        var process = ProgramProcess.Current;
        var time = Seconds.Moment(process?.Scheduler.NowTicks ?? 0);
        return $"code on {process?.Loop.Name} has computed for {Seconds.Duration(cpu)}, and neither ends nor blocks "
            + $"(at {time}, where 'debug --at' can stop). If it needs longer, use WithCpuLimit or --cpu-limit.";
    }

    private void Watch()
    {
        var stall = new StallTimer();
        long? interrupted = null;
        while (true)
        {
            Thread.Sleep(StallTimer.PollInterval);
            var progress = _carriers.Progress;
            if (!_carriers.IsRunning || IsSuspended)
                stall.Restart();
            stall.Poll(progress);
            if (!Debugger.IsAttached)
                ProgramProcess.Current?.Threads.Current?.Cpu.Charge(stall.LastCpu);
            var isOverLimit = stall.Cpu >= Limit
                || (stall.Waited >= _leastWallLimit && stall.Waited >= Limit * WallFactor);
            if (!isOverLimit && !(stall.OutlastsSignal && _isDismissed()))
                continue;
            _reason = Describe(isOverLimit ? Limit : TimeSpan.FromSeconds((int)stall.Cpu.TotalSeconds));
            if (interrupted == progress)
                _giveUp($"{_reason}\n{_stack ?? "  It is in native code, so its stack is unknown."}");
            interrupted = progress;
            stall.Restart();
            if (_carriers.Running is { } thread)
                _abort.Invoke(null, [_handle.Invoke(thread, null)]);
        }
    }
}
