using System.Numerics;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// The scratch file of a store. An extent in it has a power of two of units. Two free neighbours become one extent
/// again (the buddy system, Knowlton 1965), so the file does not grow while the same amount of data changes.
/// </summary>
/// <param name="memory">The memory of the node's values.</param>
/// <param name="largestOrder">The file grows by 128 MiB by default, which take no space until written.</param>
internal sealed class ScratchSpace(ValueMemory memory, int largestOrder = 17)
{
    private const int UnitBits = 10;

    /// <summary>The most units that one step discards, because the loop waits for the file system.</summary>
    private const int UnitsInStep = 1024;

    // The free extents by the logarithm of their length. The first ones are used first, which keeps the file short.
    private readonly SortedSet<int>[] _free =
        [.. Enumerable.Range(0, largestOrder + 1).Select(_ => new SortedSet<int>())];
    private IScratchFile? _file;
    private int _end;
    private int _writtenEnd;

    public ValueMemory Memory => memory;

    /// <summary>Counts the reads and writes as work.</summary>
    public WorkMeter? Work { get; init; }

    /// <summary>Whether nobody needs the data any more.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>The number of reads from the file so far.</summary>
    public long Reads { get; private set; }

    /// <summary>The bytes that are stored.</summary>
    public long Bytes { get; private set; }

    /// <summary>The most <see cref="Bytes"/> since the free extents were last discarded.</summary>
    public long PeakBytes { get; private set; }

    /// <summary>Stores bytes.</summary>
    /// <returns>Their extent.</returns>
    public int Write(ReadOnlySpan<byte> bytes)
    {
        Work?.WriteDisk(bytes.Length);
        var extent = Allocate(OrderOf(bytes.Length));
        Bytes += bytes.Length;
        try
        {
            _file ??= memory.CreateFile();
            var units = 1 << OrderOf(bytes.Length);
            _writtenEnd = Math.Max(_writtenEnd, extent + units);
            _file.WriteExtent((long)extent << UnitBits, bytes, (long)units << UnitBits);
        }
        catch (IOException)
        {
            // The node survives a full disk.
            Free(extent, bytes.Length);
            throw;
        }

        PeakBytes = Math.Max(PeakBytes, Bytes);
        return extent;
    }

    public void Read(int extent, Span<byte> destination)
    {
        Reads++;
        Work?.ReadDisk(destination.Length);
        _file!.Read((long)extent << UnitBits, destination);
    }

    public void Free(int extent, int length)
    {
        Bytes -= length;
        var order = OrderOf(length);
        for (; order < largestOrder && _free[order].Remove(extent ^ (1 << order)); order++)
            extent &= ~(1 << order);
        _free[order].Add(extent);
    }

    /// <summary>Gives the free extents back to the file system. Values may come and go between its steps.</summary>
    public async Task DiscardFreeAsync(Func<Task> takeTurn)
    {
        PeakBytes = Bytes;
        for (var next = 0; !IsClosed && FirstFree(next) is var (start, end);)
        {
            next = Math.Min(end, start + UnitsInStep);
            _file!.Discard((long)start << UnitBits, (long)(next - start) << UnitBits);
            await takeTurn();
        }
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

    /// <summary>The first free units from one on, in the part of the file that was ever written.</summary>
    private (int Start, int End)? FirstFree(int from)
    {
        (int Start, int End) first = (_writtenEnd, 0);
        for (var order = 0; order <= largestOrder; order++)
        {
            var lowest = from >> order << order;
            if (_free[order].Count == 0 || _free[order].Max < lowest)
                continue;
            var extent = _free[order].GetViewBetween(lowest, int.MaxValue).Min;
            if (Math.Max(extent, from) < first.Start)
                first = (Math.Max(extent, from), extent + (1 << order));
        }

        return first.Start < _writtenEnd ? first : null;
    }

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

        var extent = _free[larger].Min;
        _free[larger].Remove(extent);
        while (larger > order)
            _free[--larger].Add(extent + (1 << larger));
        return extent;
    }
}
