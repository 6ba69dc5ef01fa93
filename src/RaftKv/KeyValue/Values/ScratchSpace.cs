using System.Numerics;

namespace RaftKv.KeyValue;

/// <summary>
/// The scratch file of a store. A place in it has a power of two of units. Two free neighbours become one place again
/// (the buddy system, Knowlton 1965), so the file does not grow while the same amount of data changes.
/// </summary>
/// <param name="memory">The memory of the node's values.</param>
/// <param name="largestOrder">The file grows by 128 MiB by default, which take no space until written.</param>
internal sealed class ScratchSpace(ValueMemory memory, int largestOrder = 17)
{
    private const int UnitBits = 10;

    // The free places by the logarithm of their length. The first ones are used first, which keeps the file short.
    private readonly SortedSet<int>[] _free =
        [.. Enumerable.Range(0, largestOrder + 1).Select(_ => new SortedSet<int>())];
    private IScratchFile? _file;
    private int _end;

    public ValueMemory Memory => memory;

    /// <summary>Counts the reads as work.</summary>
    public WorkMeter? Work { get; init; }

    /// <summary>Whether nobody needs the data any more.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>The number of reads from the file so far.</summary>
    public long Reads { get; private set; }

    /// <summary>Stores bytes.</summary>
    /// <returns>Their place.</returns>
    public int Write(ReadOnlySpan<byte> bytes)
    {
        var place = Allocate(OrderOf(bytes.Length));
        (_file ??= memory.CreateFile()).Write((long)place << UnitBits, bytes);
        return place;
    }

    public void Read(int place, Span<byte> destination)
    {
        Reads++;
        Work?.ReadDisk(destination.Length);
        _file!.Read((long)place << UnitBits, destination);
    }

    public void Free(int place, int length)
    {
        var order = OrderOf(length);
        for (; order < largestOrder && _free[order].Remove(place ^ (1 << order)); order++)
            place &= ~(1 << order);
        _free[order].Add(place);
    }

    /// <summary>Closes the file.</summary>
    public void Close()
    {
        IsClosed = true;
        memory.ReleaseClosed();
        _file?.Dispose();
    }

    /// <inheritdoc/>
    public override string ToString() => $"{_file}";

    private static int OrderOf(int length) => BitOperations.Log2((uint)(length - 1) >> UnitBits << 1 | 1);

    private int Allocate(int order)
    {
        var larger = order;
        while (larger < largestOrder && _free[larger].Count == 0)
            larger++;
        if (_free[larger].Count == 0)
        {
            _free[larger].Add(_end);
            _end = checked(_end + (1 << larger));
        }

        var place = _free[larger].Min;
        _free[larger].Remove(place);
        while (larger > order)
            _free[--larger].Add(place + (1 << larger));
        return place;
    }
}
