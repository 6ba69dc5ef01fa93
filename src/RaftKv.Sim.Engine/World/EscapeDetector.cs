using System.Diagnostics.Tracing;

namespace RaftKv.Sim.World;

/// <summary>
/// Detects that simulated code uses the thread pool or a real timer. Such code has left virtual time, and the seed no
/// longer determines the run. A detector watches the thread that created it.
/// </summary>
/// <remarks>
/// The runtime raises its events synchronously on the thread that uses the pool. So the detector ignores other threads
/// of the process, such as those of a test runner. The counters of <c>ThreadPool</c> could not do that, because they
/// count for the whole process. The detector costs nothing as long as no code escapes. Create one for each thread that
/// runs worlds, not one for each world.
/// </remarks>
public sealed class EscapeDetector : EventListener
{
    private const string Source = "System.Diagnostics.Eventing.FrameworkEventSource";
    private const EventKeywords PoolAndTimers = (EventKeywords)0x12;
    private const string Explanation = "this call uses the thread pool or a real timer. Stay on the node's loop, and "
        + "take time from platform.Time";

    private static readonly string[] _ownFrames =
        [" System.Environment.", " System.Diagnostics.Tracing.", $"{typeof(EscapeDetector).FullName}."];

    private int _thread;
    private bool _isHeard;
    private string? _escape;

    /// <summary>Begins to watch the current thread.</summary>
    /// <exception cref="InvalidOperationException">The runtime does not report the use of the thread pool.</exception>
    public EscapeDetector() => Watch();

    /// <summary>Returns the first escape since the last call, with its stack trace; null if there was none.</summary>
    public string? Take()
    {
        var escape = _escape;
        _escape = null;
        return escape;
    }

    /// <inheritdoc/>
    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == Source)
            EnableEvents(eventSource, EventLevel.Verbose, PoolAndTimers);
    }

#pragma warning disable RS0030 // This class watches real threads.
    /// <summary>Watches the current thread from now on.</summary>
    internal void Adopt()
    {
        _thread = Environment.CurrentManagedThreadId;
        _escape = null;
    }

    /// <inheritdoc/>
    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (Environment.CurrentManagedThreadId != _thread)
            return;
        // The first event is the detector's own test. A stack trace would load all symbols for it.
        if (_isHeard)
            _escape ??= string.Join(Environment.NewLine, Callers().Prepend(Explanation));
        _isHeard = true;
    }

    /// <summary>The stack of the simulated code, without that of the detector and the scheduler.</summary>
    private static IEnumerable<string> Callers() => Environment.StackTrace.Split(Environment.NewLine)
        .Where(frame => !_ownFrames.Any(own => frame.Contains(own, StringComparison.Ordinal)))
        .TakeWhile(frame => !frame.Contains($"{typeof(Scheduler).FullName}.", StringComparison.Ordinal));

    private void Watch()
    {
        _thread = Environment.CurrentManagedThreadId;
        // An idle pool notices a new listener only when it gets work. So give it work until an event arrives. On a
        // busy machine, or beside tests that block its threads, the pool may take many seconds to run that work.
        var isHeard = SpinWait.SpinUntil(
            () =>
            {
                ThreadPool.UnsafeQueueUserWorkItem(static _ => { }, null);
                return _isHeard;
            },
            TimeSpan.FromMinutes(1));
        if (!isHeard)
            throw new InvalidOperationException($"{Source} does not report the use of the thread pool.");
        _escape = null;
    }
#pragma warning restore RS0030
}
