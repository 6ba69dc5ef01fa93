using System.Runtime.InteropServices;

namespace RaftKv.Node.Commands;

/// <summary>
/// Stops a command that only prints when the reader of its pipe has gone. .NET ignores SIGPIPE, and its console hides
/// the failed write. Windows has no <c>poll</c> for pipes, so the command goes on there.
/// </summary>
internal sealed partial class ReaderMonitor : IAsyncDisposable
{
    private const int StandardOutput = 1;
    private const short PollOut = 0x4;
    private const short PollError = 0x8;
    private const short PollHangUp = 0x10;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _stop;
    private readonly Task _monitoring;

    /// <summary>Begins to monitor the output, if that is the process's own.</summary>
    public ReaderMonitor(TextWriter output, CancellationToken cancellationToken)
    {
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var mayBePipe = output == Console.Out && Console.IsOutputRedirected && !OperatingSystem.IsWindows();
        _monitoring = mayBePipe ? MonitorAsync() : Task.CompletedTask;
    }

    /// <summary>Cancelled when the reader has gone, or when the command is cancelled.</summary>
    public CancellationToken Token => _stop.Token;

    /// <summary>Whether the reader has gone.</summary>
    public bool HasGone { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _monitoring.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private static bool IsPipeBroken()
    {
        // macOS reports a hang-up only to a caller that asks for some event.
        var request = new PollRequest { Descriptor = StandardOutput, Events = PollOut };
        return Poll(ref request, count: 1, timeoutMs: 0) > 0 && (request.Results & (PollError | PollHangUp)) != 0;
    }

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    private async Task MonitorAsync()
    {
        while (!IsPipeBroken())
            await Task.Delay(_interval, Token);
        HasGone = true;
        await _stop.CancelAsync();
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Descriptor;
        public short Events;
        public short Results;
    }
}
