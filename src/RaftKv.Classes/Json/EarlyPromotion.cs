namespace RaftKv.Classes.Json;

/// <summary>
/// Moves the objects that this thread loads or converts to the old generation, in small portions, until it is disposed.
/// </summary>
/// <remarks>
/// Almost all of them survive. The collector would let hundreds of megabytes pile up, and then stop all threads to move
/// them. That stops the heartbeats, too, so each reload of a large class would cause elections. The price is that
/// the application's other objects are promoted sooner meanwhile.
/// </remarks>
internal sealed class EarlyPromotion : IDisposable
{
    /// <summary>The allocations between two collections.</summary>
    private const int PortionBytes = 4 << 20;

    private readonly EarlyPromotion? _outer = Current;
    private readonly Heap _heap;
    private long _promotedAt = GC.GetAllocatedBytesForCurrentThread();

    public EarlyPromotion(Heap heap)
    {
        _heap = heap;
        Current = this;
    }

    [field: ThreadStatic]
    public static EarlyPromotion? Current { get; private set; }

    /// <summary>Collects now and then. Call it for each value.</summary>
    public void Step()
    {
        var allocated = GC.GetAllocatedBytesForCurrentThread();
        if (allocated - _promotedAt < PortionBytes)
            return;
        _promotedAt = allocated;
        _heap.CollectYoung();
    }

    public void Dispose() => Current = _outer;
}
