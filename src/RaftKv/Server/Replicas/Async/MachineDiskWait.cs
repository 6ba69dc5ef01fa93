using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Polls <see cref="IAsyncStateMachine{TResult}.WaitsForDiskSpace"/> while a call of the machine runs. Use it on the
/// loop only.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed partial class MachineDiskWait(Func<bool> machineWaits, MachineCalls calls, NodePlatform platform)
{
    public const string Problem = "the disk has no room for the files of the state machine. Enlarge it, or free some "
        + "space on it. The server then goes on by itself";

    /// <summary>Callers wait so long, at most, before they are sent to another server.</summary>
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    private readonly ILogger _log = platform.Logging.CreateLogger("RaftKv.Replica");
    private CancellationTokenSource _waiting = new();
    private ITimer? _timer;
    private bool _isTimerSet;

    /// <summary>Raised at each poll that finds the machine waiting.</summary>
    public event Action? Waits;

    public bool IsWaiting => _waiting.IsCancellationRequested;

    /// <summary>Is cancelled when the machine waits.</summary>
    public CancellationToken Token => _waiting.Token;

    /// <summary>Polls until the machine has no further call.</summary>
    public void Watch()
    {
        if (_isTimerSet || calls.IsClosed)
            return;
        _isTimerSet = true;
        (_timer ??= platform.Time.CreateIdleTimer(Poll)).FireIn(_interval);
    }

    public void Close() => _timer?.Dispose();

    [LoggerMessage(LogLevel.Warning, Problem, EventName = "MachineDiskFull")]
    private static partial void LogFull(ILogger logger);

    [LoggerMessage(LogLevel.Information, "the state machine has disk space again", EventName = "MachineDiskHasRoom")]
    private static partial void ProposalWindow(ILogger logger);

    private void Poll()
    {
        _isTimerSet = false;
        if (calls.IsRunning)
            Watch();
        if (calls.IsRunning && machineWaits())
        {
            if (!IsWaiting)
                LogFull(_log);
            _waiting.Cancel();
            Waits?.Invoke();
        }
        else if (IsWaiting)
        {
            _waiting = new();
            ProposalWindow(_log);
        }
    }
}
