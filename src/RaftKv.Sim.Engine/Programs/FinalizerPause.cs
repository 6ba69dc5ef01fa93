using System.Runtime.CompilerServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Keeps finalizers from running until it is disposed. They run on a real thread, whenever the collector decides. In
/// the middle of a seed, they would stop timers and take locks at another moment in each run.
/// </summary>
internal sealed class FinalizerPause : IDisposable
{
    private readonly TaskCompletionSource _begun = new();
    private readonly TaskCompletionSource _ended = new();

    public FinalizerPause()
    {
        DropBlocker();
        GC.Collect(0);
        while (!_begun.Task.Wait(TimeSpan.FromMilliseconds(100)))
            GC.Collect();
    }

    public void Dispose()
    {
        _ended.SetResult();
        GC.WaitForPendingFinalizers();
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void DropBlocker() => _ = new Blocker(this);

    /// <summary>Occupies the runtime's only thread for finalizers.</summary>
    private sealed class Blocker(FinalizerPause pause)
    {
        ~Blocker()
        {
            pause._begun.SetResult();
            pause._ended.Task.Wait();
        }
    }
}
