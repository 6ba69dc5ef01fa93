using System.Runtime.InteropServices;
using System.Text;
using RaftKv.Node.Commands;

namespace RaftKv.Node.Startup;

/// <summary>
/// Handles the first <see cref="OutOfMemoryException"/> of the process where it is thrown, before anything can catch
/// it. The log needs memory for each line, so a prepared line goes to the standard error. The runtime throws the
/// same exception if the system refuses it a thread.
/// </summary>
internal static partial class HeapExhaustion
{
    /// <summary>How long the exit waits for a standard error that nobody reads.</summary>
    private static readonly TimeSpan _reportTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Reports the exhaustion, and lets the exception end a command in order.</summary>
    public static void ReportIt()
    {
        var report = PrepareReport();
        var hasReported = false;
        Subscribe(() =>
        {
            if (!Interlocked.Exchange(ref hasReported, true))
                report();
        });
    }

    /// <summary>
    /// Reports the exhaustion, and ends the process. Kestrel, the sockets and tasks all catch the exception and lose
    /// their work, so a member that went on would hang with open ports, and no supervisor would start it again.
    /// </summary>
    public static void ExitOnIt()
    {
        var report = PrepareReport();
        var exhausted = new ManualResetEventSlim();
        var reporter = new Thread(Report) { Name = "heap exhaustion", IsBackground = true };
        try
        {
            reporter.Start();
        }
        catch (OutOfMemoryException)
        {
            report();
            ExitAtOnce();
        }

        Subscribe(() =>
        {
            exhausted.Set();
            reporter.Join(_reportTimeout);
            ExitAtOnce();
        });

        void Report()
        {
            exhausted.Wait();
            report();
        }
    }

    private static Action PrepareReport()
    {
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        var line = Encoding.UTF8.GetBytes(
            $"out of memory: the heap has reached its limit of {limit >> 20} MiB. Give this process more memory\n");
        var lineForThreads = Encoding.UTF8.GetBytes(
            "out of threads: the system lets this process start no further thread. Raise its limit of processes, such "
            + "as `ulimit -u`, TasksMax or pids.max\n");
        var error = Console.OpenStandardError();
        return () => error.Write(CanStartThread() ? line : lineForThreads);
    }

    /// <summary>Tries it with a thread that needs no heap.</summary>
    private static unsafe bool CanStartThread()
    {
        if (OperatingSystem.IsWindows()
            || !NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "pthread_create", out var address))
            return true;
        var create = (delegate* unmanaged<nint*, nint, nint, nint, int>)address;
        nint thread;
        return create(&thread, 0, HarmlessFunction.Address, 0) == 0;
    }

    private static void Subscribe(Action exhausted) => AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
    {
        if (thrown.Exception is OutOfMemoryException)
            exhausted();
    };

    /// <summary>An ordinary exit runs handlers, which need memory. The data is safe, as after a kill.</summary>
    private static void ExitAtOnce()
    {
        if (OperatingSystem.IsWindows())
            Environment.FailFast(message: null);
        Exit(ExitCode.Failed);
    }

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void Exit(int code);
}
