namespace RaftKv.Classes.Json;

/// <summary>
/// Ends a walk through a whole state before it exhausts the heap. Strings and immutable values are written each time
/// that they occur, so a snapshot, and the state that is loaded from it, can be far larger than the live objects.
/// </summary>
/// <remarks>
/// It measures the real heap, because an estimate would refuse states that fit. So no result may depend on it. It
/// applies to the writers and readers of its thread, also to those that a user's serializer calls.
/// </remarks>
internal sealed class HeapGuard
{
    /// <summary>The part of the heap at which garbage is collected, to see what is left.</summary>
    private const int CollectsFromPercent = 96;

    /// <summary>The most that may be left then. The rest is for the other threads.</summary>
    private const int MostLivePercent = 94;

    /// <summary>The allocations between two measurements.</summary>
    private const int StepBytes = 512 * 1024;

    private readonly Heap _heap;
    private readonly Dictionary<string, long> _bytesByField = [];
    private long _measuredAt = GC.GetAllocatedBytesForCurrentThread();

    private HeapGuard(Heap heap) => _heap = heap;

    [field: ThreadStatic]
    public static HeapGuard? Current { get; private set; }

    /// <summary>The field with the most written bytes; <see langword="null"/> for a small state.</summary>
    public string? LargestField => _bytesByField.Count == 0 ? null : _bytesByField.MaxBy(one => one.Value).Key;

    /// <summary>The approximate memory that the written values would take after loading.</summary>
    public long LoadedBytes { get; set; }

    /// <param name="heap">The heap.</param>
    /// <param name="walk">The work.</param>
    /// <param name="largestField">The field to name if the work writes nothing.</param>
    /// <exception cref="InsufficientMemoryException">The heap is too small; the message names the field.</exception>
    public static T Run<T>(Heap heap, Func<HeapGuard, T> walk, string? largestField = null)
    {
        var guard = Current = new HeapGuard(heap);
        try
        {
            return walk(guard);
        }
        // The runtime refuses a long array before any measurement sees it.
        catch (Exception failure) when (failure.GetBaseException() is OutOfMemoryException)
        {
            var cause = (largestField ?? guard.LargestField) is { } field
                ? $". Its largest part is the field {field}. A string, an immutable record or an immutable collection "
                    + "is stored again for each object that refers to it"
                : "";
            var limit = guard._bytesByField.Values.Sum() > Array.MaxLength
                ? "for a snapshot, which has at most 2 GiB"
                : $"to be saved and loaded in a heap of {heap.LimitBytes >> 20} MiB";
            throw new InsufficientMemoryException($"the state is too large {limit}{cause}");
        }
        finally
        {
            Current = null;
        }
    }

    public void Wrote(string field, long bytes) =>
        _bytesByField[field] = _bytesByField.GetValueOrDefault(field) + bytes;

    /// <summary>Measures the heap now and then. Call it for each value.</summary>
    public void Step()
    {
        var allocated = GC.GetAllocatedBytesForCurrentThread();
        if (allocated - _measuredAt < StepBytes)
            return;
        _measuredAt = allocated;
        if (_heap.UsedBytes <= _heap.LimitBytes / 100 * CollectsFromPercent)
            return;
        _heap.Collect();
        if (!HasRoomFor(0))
            throw new InsufficientMemoryException();
    }

    /// <summary>Whether further objects certainly fit, even beside the present garbage.</summary>
    public bool HasRoomFor(long bytes) => _heap.UsedBytes + bytes <= _heap.LimitBytes / 100 * MostLivePercent;

    /// <summary>Ends the walk early if not even an empty heap would do.</summary>
    public void RequireHeapOf(long bytes)
    {
        if (bytes > _heap.LimitBytes)
            throw new InsufficientMemoryException();
    }
}

/// <summary>The heap of this process. Tests replace it.</summary>
internal class Heap
{
    public virtual long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The live objects and the garbage.</summary>
    public virtual long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public virtual void Collect() => GC.Collect();

    public virtual void CollectYoung() => GC.Collect(generation: 1);
}
