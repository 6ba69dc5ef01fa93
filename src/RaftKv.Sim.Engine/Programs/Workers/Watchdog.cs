using System.Diagnostics;
using System.Reflection;
using System.Runtime;
using System.Runtime.Loader;
using RaftKv.Diagnostics;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Ends a seed whose code neither ends nor blocks, for example because it waits in a loop for a variable to change. It
/// interrupts the thread, and the exception shows where the code was. A faster machine might have finished that code,
/// so the seed is undecided.
/// </summary>
internal sealed class Watchdog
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
    private readonly Action<string> _giveUp;

    /// <summary>Where the interrupted code was; null: nothing was interrupted.</summary>
    private string? _stack;

    /// <param name="carriers">The threads to watch.</param>
    /// <param name="giveUp">Called with the reason when code does not react to the interrupt.</param>
    public Watchdog(Carriers carriers, Action<string> giveUp)
    {
        (_carriers, _giveUp) = (carriers, giveUp);
        // The exception itself loses its first frames when an asynchronous method catches it.
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is ThreadAbortException)
                _stack ??= Callers();
        };
        new Thread(Watch) { IsBackground = true, Name = "watchdog" }.Start();
    }

    /// <inheritdoc cref="ProgramOptions.CpuLimit"/>
    public required TimeSpan Limit { get; set; }

    /// <summary>True while the run waits for its user.</summary>
    public bool IsSuspended { get; set; }

    private string Reason =>
        $"code on {ProgramProcess.Current?.Loop.Name} has computed for {Seconds.Duration(Limit)}, and neither ends nor "
        + "blocks. If it needs longer, use WithCpuLimit or --cpu-limit.";

    /// <summary>Takes the interrupt from the current thread.</summary>
    /// <returns>The failure that stops the world.</returns>
    public static InvariantViolationException Accept()
    {
        _reset.Invoke(null, null);
        return new InvariantViolationException("programs give way", "the CPU limit has interrupted this code");
    }

    /// <summary>Takes the verdict from an interrupted seed, whatever its program made of the interrupt.</summary>
    public SeedResult Complete(SeedResult result) => Interlocked.Exchange(ref _stack, null) is not { } stack
        ? result
        : result with
        {
            Verdict = SeedVerdict.Undecided,
            Violation = $"{Reason}\n{stack}",
            Property = null,
            Exception = null,
            Stack = null,
        };

    /// <summary>The program's own methods, and then the method of the framework that they have called.</summary>
    private static string Callers()
    {
        using var outside = HookTable.Leave();
        var frames = new StackTrace(fNeedFileInfo: true).GetFrames();
        var first = Array.FindIndex(frames, IsOfProgram);
        if (first < 0)
            return ProcessCalls.Callers();
        var own = $"{new StackTrace(frames.Where(IsOfProgram).Take(MostFrames))}".TrimEnd();
        var called = frames[first - 1].GetMethod();
        return called?.DeclaringType is { IsVisible: true } type && type != typeof(AppContext)
            ? $"{own}\n  It is inside {type}.{called.Name}."
            : own;
    }

    private static bool IsOfProgram(StackFrame frame) => frame.GetMethod()?.DeclaringType is { } type
        && AssemblyLoadContext.GetLoadContext(type.Assembly) is ProgramAssemblies;

    private void Watch()
    {
        var (last, since, cpuSince) = (-1L, Environment.TickCount64, TimeSpan.Zero);
        var isInterrupted = false;
        while (true)
        {
            Thread.Sleep(500);
            // The start of a large program is one long callback, in which the runtime mostly compiles.
            var (now, cpu) = (Environment.TickCount64, Environment.CpuUsage.TotalTime - JitInfo.GetCompilationTime());
            if (_carriers.Progress != last || !_carriers.IsRunning || IsSuspended || Debugger.IsAttached)
            {
                (last, since, cpuSince, isInterrupted) = (_carriers.Progress, now, cpu, false);
                continue;
            }

            var wallLimit = Math.Max(_leastWallLimit.TotalMilliseconds, Limit.TotalMilliseconds * WallFactor);
            if (cpu - cpuSince < Limit && now - since < wallLimit)
                continue;
            if (isInterrupted)
                _giveUp($"{Reason}\n{_stack ?? "  It is in native code, so its stack is unknown."}");
            isInterrupted = true;
            (since, cpuSince) = (now, cpu);
            if (_carriers.Running is { } thread)
                _abort.Invoke(null, [_handle.Invoke(thread, null)]);
        }
    }
}
