using System.Diagnostics;
using System.Diagnostics.Tracing;

namespace RaftKv.Sim.World;

/// <summary>
/// Detects that simulated code uses the thread pool or a real timer. Such code has left virtual time, and the seed no
/// longer determines the run. A detector watches the thread that created it. It also lets a world run the steps
/// that .NET's own asynchronous types give to the pool, such as those of channels and semaphores.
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
    private const int ItemIsQueued = 30;
    private const int ItemIsTaken = 31;
    private const string Advice = "Stay on the node's loop: await in place of Task.Run and ContinueWith, use "
        + "Task.WhenAll in place of Parallel, and leave out ConfigureAwait(false). "
        + "Take time from platform.Time, as in Task.Delay(span, platform.Time). For another "
        + "timeout, pass the token of new CancellationTokenSource(span, platform.Time)";

    private static readonly string[] _ownFrames =
        [" System.Diagnostics.Tracing.", $"{typeof(EscapeDetector).FullName}.", $"{typeof(PoolHops).FullName}."];

    private int _thread;
    private bool _isHeard;
    private string? _escape;

    /// <summary>Begins to watch the current thread.</summary>
    /// <exception cref="InvalidOperationException">The runtime does not report the use of the thread pool.</exception>
    public EscapeDetector() => Watch();

    /// <summary>Takes the watched thread's items for the pool; null: each is an escape.</summary>
    internal PoolHops? Hops { get; set; }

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

    /// <summary>Moves to the current thread, or away from it, in the middle of a run.</summary>
    internal void Follow(bool isHere) => _thread = isHere ? Environment.CurrentManagedThreadId : 0;

    /// <summary>Explains an escape, with the stack of the simulated code alone.</summary>
    internal static string Describe(StackTrace stack, string what = "this call uses the thread pool or a real timer") =>
        string.Join(Environment.NewLine, $"{stack}".TrimEnd().Split(Environment.NewLine)
            .Where(frame => !_ownFrames.Any(own => frame.Contains(own, StringComparison.Ordinal)))
            .TakeWhile(frame => !frame.Contains($"{typeof(Scheduler).FullName}.", StringComparison.Ordinal))
            .Prepend($"{what}. {Advice}"));

    /// <inheritdoc/>
    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (eventData is { EventId: ItemIsTaken, Payload: [long taken] } && PoolGate.Pass(taken))
            return;
        if (Environment.CurrentManagedThreadId != _thread)
            return;
        if (Hops is { } hops && eventData is { EventId: ItemIsQueued, Payload: [long queued] })
            hops.Add(queued);
        // The first event is the detector's own test. A stack trace would load all symbols for it.
        else if (_isHeard)
            _escape ??= Describe(new StackTrace(fNeedFileInfo: true));
        _isHeard = true;
    }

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
