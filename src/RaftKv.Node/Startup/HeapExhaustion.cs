using System.Runtime.InteropServices;
using System.Text;
using RaftKv.Node.Commands;

namespace RaftKv.Node.Startup;

/// <summary>
/// Handles the first <see cref="OutOfMemoryException"/> of the process where it is thrown, before anything can catch
/// it. The log needs memory for each line, so a prepared line goes to the standard error.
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
        reporter.Start();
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
        var error = Console.OpenStandardError();
        return () => error.Write(line);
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
