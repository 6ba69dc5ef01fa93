using System.Runtime.InteropServices;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Hosting.Nodes;

/// <summary>
/// Ends the process when it is about to run out of file handles. Without one, the runtime (.NET 11.0.0) can start no
/// thread: it crashes, or its thread pool never runs anything again, and the node hangs without a message.
/// </summary>
/// <remarks>
/// Connections leave more handles free than this needs (see <see cref="FileHandles"/>), so strangers cannot cause it.
/// </remarks>
internal sealed partial class FileHandleMonitor : IDisposable
{
    /// <summary>Enough for a last message and a few threads.</summary>
    private const int FewestFree = 8;

    private const int FailureExitCode = 1;
    private const int SystemIsFull = 23;
    private const int ProcessIsFull = 24;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);
    private readonly Action<string> _log;
    private readonly ITimer _timer;

    /// <summary>Starts to watch.</summary>
    /// <param name="time">The loop's clock. The thread pool may not work any more when it matters.</param>
    /// <param name="log">Receives the reason for the end.</param>
    public FileHandleMonitor(TimeProvider time, Action<string> log)
    {
        _log = log;
        _timer = time.CreateTimer(_ => Check(), null, _interval, _interval);
    }

    /// <summary>Why a node cannot run in this process; <see langword="null"/> if it can.</summary>
    public static string? StartProblem => FileHandles.Limit >= FileHandles.Fewest
        ? null
        : $"This process may open {FileHandles.Limit} files, and a node needs {FileHandles.Fewest}: "
            + "raise the limit with `ulimit -n 1024`.";

    /// <summary>Stops watching.</summary>
    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        if (!OperatingSystem.IsLinux())
            return;
        // The system assigns the lowest free number.
        var next = OpenEvent(0, 0);
        if (next < 0 && Marshal.GetLastPInvokeError() is not (SystemIsFull or ProcessIsFull))
            return;
        _ = Close(next);
        if (next >= 0 && next <= FileHandles.Limit - FewestFree)
            return;
        _log($"nearly all of the {FileHandles.Limit} files that this process may open are in use; raise the limit "
            + "(`ulimit -n`), and start the node again");
        // An ordinary exit would wait for the thread pool. The data is safe, as after a kill.
        Exit(FailureExitCode);
    }

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int OpenEvent(uint initial, int flags);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void Exit(int code);
}
