using System.Diagnostics;

namespace RaftKv.Sim.Programs;

/// <summary>Hooks of what a program knows about its own process, and of its end.</summary>
internal static unsafe class ProcessCalls
{
    private static readonly delegate*<object, bool, object?, void> _readSourceInfo =
        (delegate*<object, bool, object?, void>)HookTable.Address(
            HookTable.CoreType("System.Diagnostics.StackFrameHelper"), "InitializeSourceInfo");

    private static readonly string[] _systemLibraries =
        ["c", "libc", "libdl", "libm", "libpthread", "librt", "libSystem.Native", "System.Native"];

    private static ProgramHost Host => ProgramProcess.Current.Host;

    public static void Exit(int code)
    {
        using var outside = HookTable.Leave();
        ProgramProcess.Current.Exit(code);
        throw new ProcessEndedException();
    }

    public static void FailFast(nint mark, object? message, object? exception, object? details)
    {
        using var outside = HookTable.Leave();
        const int Aborted = 134;
        var (process, reason) = (ProgramProcess.Current, message ?? (exception as Exception)?.Message);
        if (process.Host.Role.Restarts)
        {
            process.Console.Write($"Environment.FailFast: {reason}\n");
            if (!process.HasEnded)
                Witness.Current.Errors.CountRestart("Environment.FailFast");
            process.Exit(Aborted);
        }
        else
        {
            process.Fail(new UnsupportedProgramException(
                $"Environment.FailFast: {StackText.WithoutFrames($"{reason}")}\n"
                + "If the program may end itself, add --restarts or WithRestarts()."));
        }

        throw new ProcessEndedException();
    }

    /// <summary>Refuses a native function: "NAME" of the framework, or "NAME of LIBRARY" of the program.</summary>
    public static void Forbidden(object function)
    {
        using var outside = HookTable.Leave();
        if (OpenSsl.Allows($"{function}") || Garnet.MayCall($"{function}"))
            return;
        ProgramProcess.Current.ThrowIfEnded();
        // No program has a plan for a system without the C library.
        throw $"{function}".Split(" of ", 2) is [_, var library] && !_systemLibraries.Contains(library.Split(".so")[0])
            ? Unsupported.MissingLibrary(library)
            : Unsupported.FailAt($"{function}");
    }

    /// <summary>Returns at once, because no finalizer runs during a seed.</summary>
    public static void WaitForFinalizers()
    {
    }

    public static int ProcessId() => GetPid();

    public static int GetPid() => 1000 + ProgramProcess.Current.Loop.Generation;

    /// <summary>The signal 0 only asks whether a process exists.</summary>
    public static int Kill(int process, int signal)
    {
        using var outside = HookTable.Leave();
        return signal == 0 && process == GetPid() ? 0 : throw Unsupported.FailAt(nameof(Kill));
    }

    public static int SchedGetCpu() => 0;

    public static double GetCpuUtilization(void* previous) => 0;

    public static object CommandLineArgs() => ProgramProcess.Current.Host.CommandLine;

    public static object BaseDirectory() => Host.Code.Folder + Path.DirectorySeparatorChar;

    public static object EntryAssembly() => Host.Code.Main;

    /// <summary>Finds the lines of a stack trace in real files, which are none of the program's business.</summary>
    public static void SourceInfo(object frames, bool wantsFiles, object? exception)
    {
        using (HookTable.Leave())
            _readSourceInfo(frames, wantsFiles, exception);
    }

    // Real signals do not reach a program. SignalHooks keeps its handlers for the simulated ones.
    public static int EnablePosixSignalHandling(int signal) => 1;

    public static void DisablePosixSignalHandling(int signal)
    {
    }

    public static void SetPosixSignalHandler(void* handler)
    {
    }

    /// <summary>The methods that led here, without those of the simulator and the runtime's own wrappers.</summary>
    internal static string Callers() => string.Join('\n', new StackTrace(fNeedFileInfo: false).ToString()
        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Where(line => !line.Contains("RaftKv.Sim.", StringComparison.Ordinal)
            && !line.Contains(" Interop.", StringComparison.Ordinal)
            && !line.Contains(" System.AppContext.", StringComparison.Ordinal))
        .Take(12));
}
