using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Keeps finalizers from running except between seeds. They run on a real thread, whenever the collector decides.
/// In the middle of a seed, they would stop timers and take locks at another moment in each run.
/// </summary>
internal sealed class FinalizerPause
{
    [ThreadStatic]
    private static bool _isFinalizerThread;

    private readonly TaskCompletionSource _begun = new();
    private readonly TaskCompletionSource _ended = new();
    private readonly int _collections;

    public FinalizerPause()
    {
        DropBlocker();
        GC.Collect(0);
        while (!_begun.Task.Wait(TimeSpan.FromMilliseconds(100)))
            GC.Collect();
        _collections = GC.CollectionCount(0);
    }

    /// <summary>
    /// Lets the worker survive a finalizer that throws. <see cref="Runtime.Finalizers"/> cannot empty those of the
    /// framework and of generated classes. Call this while the worker's own <see cref="FrameworkStatics"/> are active.
    /// </summary>
    public static void IgnoreExceptions() => ExceptionHandling.SetUnhandledExceptionHandler(_ => _isFinalizerThread);

    /// <summary>Runs the finalizers that wait. None do unless the collector has run.</summary>
    /// <returns>The pause that holds afterwards.</returns>
    public FinalizerPause LetThemRun()
    {
        if (GC.CollectionCount(0) == _collections)
            return this;
        _ended.SetResult();
        GC.WaitForPendingFinalizers();
        return new FinalizerPause();
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void DropBlocker() => _ = new Blocker(this);

    /// <summary>Occupies the runtime's only thread for finalizers.</summary>
    private sealed class Blocker(FinalizerPause pause)
    {
        ~Blocker()
        {
            _isFinalizerThread = true;
            pause._begun.SetResult();
            pause._ended.Task.Wait();
        }
    }
}
