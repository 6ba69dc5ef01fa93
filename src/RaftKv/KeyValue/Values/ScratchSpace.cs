using System.Numerics;
using RaftKv.Platform;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// The scratch file of a store. An extent in it has a power of two of units. Two free neighbours become one extent
/// again (the buddy system, Knowlton 1965), so the file does not grow while the same amount of data changes.
/// </summary>
/// <param name="memory">The memory of the node's values.</param>
/// <param name="largestOrder">The file grows by 128 MiB by default, which take no space until written.</param>
internal sealed class ScratchSpace(ValueMemory memory, int largestOrder = 17) : IDirectReader
{
    private const int UnitBits = 10;

    /// <summary>The most units that one step discards, because reads wait behind it.</summary>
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

    /// <summary>The reader whose slice is running; <see langword="null"/>: a read of the file blocks.</summary>
    public ColdReads? Reader { get; set; }

    /// <summary>Has the bytes of negative extents, each under its complement.</summary>
    public SavedValues? Saved { get; set; }

    /// <summary>Whether any bytes may be on the disk only.</summary>
    public bool HasColdBytes => Bytes > 0 || Saved is not null;

    /// <summary>Whether nobody needs the data any more.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>The number of reads from the file so far.</summary>
    public long Reads { get; private set; }

    /// <summary>The bytes that are stored.</summary>
    public long Bytes { get; private set; }

    /// <summary>The most <see cref="Bytes"/> since the free extents were last discarded.</summary>
    public long PeakBytes { get; private set; }

    private IScratchFile File => _file ??= memory.CreateFile();

    /// <summary>Stores bytes, and blocks meanwhile.</summary>
    /// <returns>Their extent.</returns>
    public int Write(ReadOnlySpan<byte> bytes)
    {
        var extent = Reserve(bytes.Length);
        try
        {
            WriteTo(extent, bytes);
        }
        catch (IOException)
        {
            Free(extent, bytes.Length);
            throw;
        }

        return extent;
    }

    /// <summary>Takes an extent for so many bytes.</summary>
    public int Reserve(int length)
    {
        var extent = Allocate(OrderOf(length));
        _writtenEnd = Math.Max(_writtenEnd, extent + (1 << OrderOf(length)));
        Bytes += length;
        PeakBytes = Math.Max(PeakBytes, Bytes);
        return extent;
    }

    /// <inheritdoc cref="IScratchFile.RunAsync"/>
    public async ValueTask RunAsync(Action operations) => await File.RunAsync(operations);

    /// <summary>Fills a reserved extent. This may run in <see cref="RunAsync"/>.</summary>
    public void WriteTo(int extent, ReadOnlySpan<byte> bytes) =>
        File.WriteExtent((long)extent << UnitBits, bytes, 1L << OrderOf(bytes.Length) << UnitBits);

    /// <summary>Reads an extent, and blocks meanwhile.</summary>
    public void Read(int extent, Span<byte> destination)
    {
        CountRead(destination.Length);
        var (file, offset) = Find(extent);
        file.Read(offset, destination);
    }

    /// <inheritdoc cref="IScratchFile.TryRead"/>
    public bool TryRead(int extent, Span<byte> destination)
    {
        CountRead(destination.Length);
        var (file, offset) = Find(extent);
        return file.TryRead(offset, destination);
    }

    /// <summary>Reads an extent off the loop. It may be freed meanwhile, because later writes wait.</summary>
    public async Task<byte[]> ReadAsync(int extent, int length)
    {
        byte[] bytes = [];
        var (file, offset) = Find(extent);
        await file.RunAsync(() => file.Read(offset, bytes = new byte[length]));
        return bytes;
    }

    public void Free(int extent, int length)
    {
        if (extent < 0)
            return;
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
            var length = (long)(next - start) << UnitBits;
            await RunAsync(() => File.Discard((long)start << UnitBits, length));
            await takeTurn();
        }
    }

    /// <summary>Closes the file.</summary>
    public void Close()
    {
        IsClosed = true;
        memory.ReleaseClosed();
        Saved?.Dispose();
        _file?.Dispose();
    }

    /// <summary>Names the file that has an extent.</summary>
    public string NameOf(int extent) => extent < 0 ? $"{Saved?.Find(~extent).File}" : $"{_file}";

    void IDirectReader.Read(long offset, Span<byte> destination) => File.Read(offset, destination);

    bool IDirectReader.TryRead(long offset, Span<byte> destination) => File.TryRead(offset, destination);

    private static int OrderOf(int length) => BitOperations.Log2((uint)(length - 1) >> UnitBits << 1 | 1);

    private (IDirectReader File, long Offset) Find(int extent) =>
        extent < 0 ? Saved!.Find(~extent) : (this, (long)extent << UnitBits);

    private void CountRead(int length)
    {
        Reads++;
        Work?.ReadDisk(length);
    }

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
