using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using System.Text.Json;

namespace RaftKv.Sim.Programs;

/// <summary>
/// A process on the private runtime that runs schedules for another process. It reads a <see cref="WorkerRequest"/>
/// from each line of its input, and writes the <see cref="SeedResult"/> as a line of JSON.
/// </summary>
internal static class ProgramWorker
{
    /// <summary>Begins a line of the error output that the user should see at once.</summary>
    public const string Warning = "Warning: ";

    /// <summary>The exit code after code that the watchdog cannot interrupt. The error output says more.</summary>
    public const int Stuck = 75;

    private const int Interrupt = 2;
    private const int Terminate = 15;
    private const nint DefaultAction = 0;
    private const nint Ignore = 1;

    /// <summary>The classes whose public methods are hooks.</summary>
    public static Type[] HookClasses =>
    [
        typeof(PoolHooks), typeof(ThreadHooks), typeof(LockHooks), typeof(SwitchHooks), typeof(ClockCalls),
        typeof(FileCalls), typeof(FileStateCalls), typeof(SocketCalls), typeof(SocketOptionCalls), typeof(HostCalls),
        typeof(ProcessCalls), typeof(LibraryCalls), typeof(VariableCalls), typeof(LoaderHooks),
        typeof(StaticFieldHooks), typeof(TlsHooks), typeof(SqliteHooks), typeof(AssertionHooks),
        typeof(MachineCalls), typeof(WatcherCalls), typeof(MutexHooks), typeof(IdentityHooks), typeof(SignalHooks),
        typeof(ManagedHandleHooks), typeof(CollectorHooks),
    ];

    /// <summary>
    /// The framework's types whose static constructors draw random numbers, read the clock or call listeners of
    /// diagnostics. The first program that uses such a type would run differently from the next.
    /// </summary>
    public static string[] TypesWithChance =>
    [
        "Microsoft.AspNetCore.Components.ComponentsActivitySource, Microsoft.AspNetCore.Components",
        "Microsoft.AspNetCore.Components.Server.Circuits.CircuitActivitySource, Microsoft.AspNetCore.Components.Server",
        "Microsoft.Extensions.Caching.Memory.MemoryCache+SharedMeter, Microsoft.Extensions.Caching.Memory",
        "System.ComponentModel.ReflectTypeDescriptionProvider, System.ComponentModel.TypeConverter",
        "System.ComponentModel.TypeDescriptor, System.ComponentModel.TypeConverter",
        "System.Diagnostics.Activity, System.Diagnostics.DiagnosticSource",
        "System.Diagnostics.Metrics.RuntimeMetrics, System.Diagnostics.DiagnosticSource",
        "System.Net.Http.ConnectionSetupDistributedTracing, System.Net.Http",
        "System.Net.Http.DiagnosticsHandler, System.Net.Http",
        "System.Net.Http.Metrics.MetricsHandler+SharedMeter, System.Net.Http",
        "System.Net.NameResolutionActivity, System.Net.NameResolution",
        "System.Net.NameResolutionMetrics, System.Net.NameResolution",
        "System.Net.Security.NetSecurityTelemetry, System.Net.Security",
        "System.Net.Sockets.SocketsTelemetry, System.Net.Sockets",
        "System.Marvin, System.Text.Json",
        "System.Text.RegularExpressions.RegexCache, System.Text.RegularExpressions",
        .. FrameworkState.TypesWithCounters,
    ];

    public static void Run(WorkerSettings settings, TextReader requests, TextWriter results)
    {
        // 'timeout' and CI systems send this to all processes. The parent lets the seed finish, and closes the input.
        _ = Signal(Terminate, Ignore);
        try
        {
            RequiredMembers.Check();
        }
        catch (PlatformNotSupportedException changed)
        {
            Warn(changed.Message);
            End(1);
        }

        Install();
        if (Fence.Raise() is { } gap)
            Warn($"{Warning}native code could change real files or reach real addresses, because {gap}.");
        var watchdog = new ProgramWatchdog(ProgramProcess.Carriers, () => HasInputEnded(milliseconds: 0), GiveUp)
        {
            Limit = settings.Options.CpuLimit,
        };
        var own = ScenarioOf(settings);
        var framework = new FrameworkState();
        var statics = FrameworkStatics.Install();
        var finalizers = new FinalizerPause();
        FinalizerPause.IgnoreExceptions();
        while (requests.ReadLine() is { } line)
        {
            var cpuBefore = Environment.CpuUsage.TotalTime;
            var request = JsonSerializer.Deserialize<WorkerRequest>(line, WorkerRequest.Json)!;
            // The terminal sends Ctrl+C to this process, too. Its parent decides whether the seed may finish, and then
            // closes the input. But a seed in a debugger may never finish.
            _ = Signal(Interrupt, request.BreakAt is null ? Ignore : DefaultAction);
            if (request.UsesDebugger)
                WaitForDebugger();
            var scenario = request.Options is { } other ? ScenarioOf(settings with { Options = other }) : own;
            Action<long> stop = request.UsesDebugger ? _ => Debugger.Break() : WaitForUser;
            scenario.Breakpoint = request.BreakAt is { } moment ? new Breakpoint(moment, stop) : null;
            framework.Restore();
            watchdog.Limit = scenario.Options.CpuLimit;
            RunValues.AreRecorded = request.RecordsValues;
            var result = watchdog.Complete(Run(scenario, request));
            statics.Activate();
            ProgramProcess.Carriers.Retire();
            // The parent replaces this worker after such a seed, whose threads may still hold locks.
            if (result.Verdict != SeedVerdict.Undecided)
                finalizers = finalizers.LetThemRun();
            results.WriteLine(JsonSerializer.Serialize(
                result with { CpuElsewhere = Environment.CpuUsage.TotalTime - cpuBefore }, WorkerRequest.Json));
            results.Flush();
        }

        End(0);

        void WaitForUser(long ticks)
        {
            watchdog.IsSuspended = true;
            results.WriteLine(ticks);
            results.Flush();
            if (requests.ReadLine() is null)
                End(0);
            watchdog.IsSuspended = false;
        }
    }

    private static ProgramScenario ScenarioOf(WorkerSettings settings) =>
        new(settings.Options) { Code = new LoadedPrograms(settings) };

    /// <summary>An exception ends the worker, because the programs' threads may still be in its world.</summary>
    private static SeedResult Run(ProgramScenario scenario, WorkerRequest request)
    {
        var run = new ScenarioRun(request.ScheduleOf(scenario), request.RecordsTrace, request.RecordsIncidents, null);
        using var witness = new Witness(run.World, scenario.Options);
        scenario.Play(run, request.Settings);
        return Unsupported.WithNotes(witness.Complete(run.Result()));
    }

    /// <summary>Ends this process if its parent ends first, which closes the input.</summary>
    private static void WaitForDebugger()
    {
        while (!Debugger.IsAttached)
        {
            if (HasInputEnded(milliseconds: 100))
                End(0);
        }
    }

    private static bool HasInputEnded(int milliseconds)
    {
        // A pollfd of zeros names the standard input, and asks for no event but its end.
        var input = 0L;
        return Poll(ref input, 1, milliseconds) > 0;
    }

    /// <summary>The seed has no result, but the process that asked for it gets the reason.</summary>
    private static void GiveUp(string reason)
    {
        Warn(reason);
        End(Stuck);
    }

    private static void Warn(string text)
    {
        using var error = new StreamWriter(Console.OpenStandardError());
        error.WriteLine(text);
    }

    /// <summary>Not <see cref="PosixSignalRegistration"/>, whose calls the hooks take for those of a program.</summary>
    [DllImport("libc", EntryPoint = "signal")]
    private static extern nint Signal(int signal, nint action);

    [DllImport("libc", EntryPoint = "poll")]
    private static extern int Poll(ref long descriptors, nuint count, int milliseconds);

    /// <summary>The runtime's own exit would wait for the paused finalizers and for threads of programs.</summary>
    [DllImport("libc", EntryPoint = "_exit")]
    private static extern void End(int code);

    private static void Install()
    {
        RealDescriptors.Reserve();
        var writer = new ConsoleWriter();
        Console.SetOut(writer);
        Console.SetError(writer);
        // The runtime prepares some things when they are first used. That must not happen inside a program.
        _ = TimeZoneInfo.Local;
        OpenSsl.Install();
        ServerErrors.Install();
        GenericHost.Install();
        foreach (var type in TypesWithChance.Select(name => Type.GetType(name)).OfType<Type>())
            RuntimeHelpers.RunClassConstructor(type.TypeHandle);
        AssemblyLoadContext.Default.Resolving += (_, name) => ProgramProcess.Current?.Host.Code.Load(name);
        HookTable.Fill(HookClasses);
    }
}
