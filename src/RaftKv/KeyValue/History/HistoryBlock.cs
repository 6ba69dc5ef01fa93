using System.Buffers;

namespace RaftKv.KeyValue;

/// <summary>
/// Some records of a <see cref="KvHistory"/>, one after the other. Only a defragmentation changes a record.
/// The bytes of a full block can move to the disk.
/// </summary>
internal sealed class HistoryBlock
{
    /// <summary>The memory of a record that stays when its bytes move: its links and its offset.</summary>
    public const int IndexBytes = 36;

    /// <summary>The memory of a block without its records.</summary>
    private const int ObjectBytes = 248;

    private const int FewRecords = 4;

    /// <summary>A block returns to memory if two of its records are needed within so many reads of the disk.</summary>
    private const int RecentReads = 4;

    private byte[] _bytes = [];

    // Has the records instead if they may move to the disk.
    private MovableBytes? _movable;
    private SeparateValues? _separateValues;

    // The last record that was read alone, and the number of the scratch file's reads until which that is recent.
    private (int Slot, long RecentUntil) _lastMiss;

    // One more than records: the end of the last one.
    private int[] _offsets = new int[FewRecords];
    private HistoryLinks[] _links = new HistoryLinks[FewRecords];

    public int Capacity => _bytes.Length;

    /// <summary>The number of records in earlier blocks.</summary>
    public long RecordsBefore { get; private init; }

    /// <summary>The bytes of the records in earlier blocks.</summary>
    public long BytesBefore { get; private set; }

    /// <summary>The number of separate values in earlier blocks.</summary>
    public long SeparateBefore { get; private set; }

    /// <summary>The <see cref="ResidentBytes"/> of earlier blocks.</summary>
    public long ResidentBefore { get; private set; }

    /// <summary>The memory that cannot move to the disk.</summary>
    public long ResidentBytes =>
        ObjectBytes + ((long)IndexBytes * _links.Length) + _bytes.Length + (_separateValues?.ResidentBytes ?? 0);

    /// <summary>The number of records.</summary>
    public int Count { get; private set; }

    /// <summary>The revision of the first record.</summary>
    public long FirstRevision { get; set; }

    public int Used => _offsets[Count];

    public Span<byte> Free => _bytes.AsSpan(Used);

    /// <summary>Whether the records are on the disk only.</summary>
    public bool IsCold => _movable is { IsCold: true };

    /// <summary>The bytes of all records before one, in this block and earlier ones.</summary>
    public long BytesUpTo(int slot) => BytesBefore + _offsets[slot] + (_separateValues?.BytesBefore(slot) ?? 0);

    /// <summary>The number of separate values of all records before one, in this block and earlier ones.</summary>
    public long SeparateUpTo(int slot) => SeparateBefore + (_separateValues?.CountBefore(slot) ?? 0);

    /// <summary>A record's old value, if it is stored apart from the record; else <see langword="null"/>.</summary>
    public MovableBytes? SeparateValue(int slot) => _separateValues?.Find(slot);

    /// <summary>Reads a record.</summary>
    /// <remarks>
    /// A walk in key order needs one record of each block. If each of them brought its block back into a full memory,
    /// the garbage would be hundreds of times as large as the records, and old enough to need full collections.
    /// </remarks>
    public ReadOnlyMemory<byte> Record(int slot)
    {
        if (_movable is not { IsCold: true } cold || Count < FewRecords)
            return Record(slot, _movable?.Read() ?? _bytes);
        if (cold.Space.Memory.HasSpaceFor(cold.Length)
            || (slot != _lastMiss.Slot && cold.Space.Reads < _lastMiss.RecentUntil))
            return Record(slot, cold.Read());
        var record = cold.PeekCold(_offsets[slot].._offsets[slot + 1]);
        _lastMiss = (slot, cold.Space.Reads + RecentReads);
        return record;
    }

    /// <summary>Returns a record of bytes that <see cref="Peek"/> has returned.</summary>
    public ReadOnlyMemory<byte> Record(int slot, ReadOnlyMemory<byte> bytes) =>
        bytes[_offsets[slot].._offsets[slot + 1]];

    /// <summary>Reads all records. If they are on the disk, they stay there.</summary>
    public ArraySegment<byte> Peek() => _movable?.Peek() ?? _bytes;

    public ref HistoryLinks Links(int slot) => ref _links[slot];

    /// <summary>Lets the records move to the disk, because no more are added.</summary>
    /// <returns>The next block. It takes over the index with its spare capacity, and this one keeps a copy.</returns>
    public HistoryBlock Close(ScratchSpace? space)
    {
        // A block that a large record has ended early may be almost empty.
        if (Used < Capacity / 2)
            _bytes = _bytes[..Used];
        LetMove(space);
        var (offsets, links) = (_offsets, _links);
        _offsets = offsets[..(Count + 1)];
        _links = links[..(Count + 1)];
        return new HistoryBlock
        {
            RecordsBefore = RecordsBefore + Count,
            BytesBefore = BytesUpTo(Count),
            SeparateBefore = SeparateUpTo(Count),
            ResidentBefore = ResidentBefore + ResidentBytes,
            _offsets = offsets,
            _links = links,
        };
    }

    /// <summary>Cuts records of a closed block down to their heads, as if their keys had been absent before.</summary>
    public void ForgetOldStates(IReadOnlySet<int> slots, ScratchSpace? space)
    {
        var bytes = Peek();
        var kept = new ArrayBufferWriter<byte>();
        var offsets = new int[Count + 1];
        SeparateValues? keptValues = null;
        for (var slot = 0; slot < Count; slot++)
        {
            var record = Record(slot, bytes).Span;
            if (slots.Contains(slot))
            {
                HistoryRecord.WriteWithoutOldState(record, kept);
                _links[slot].Form = HistoryRecord.Absent;
                SeparateValue(slot)?.Drop();
            }
            else
            {
                kept.Write(record);
                if (SeparateValue(slot) is { } value)
                    (keptValues ??= new()).Add(slot, value);
            }

            offsets[slot + 1] = kept.WrittenCount;
        }

        _movable?.Drop();
        _movable = null;
        _bytes = kept.WrittenSpan.ToArray();
        _offsets = offsets;
        _separateValues = keptValues;
        LetMove(space);
    }

    /// <summary>Lets the running sums end where those of the next block begin, after either has shrunk.</summary>
    public void Adjoin(HistoryBlock next)
    {
        BytesBefore += next.BytesBefore - BytesUpTo(Count);
        SeparateBefore += next.SeparateBefore - SeparateUpTo(Count);
        ResidentBefore = next.ResidentBefore - ResidentBytes;
    }

    /// <summary>Lets records be added again.</summary>
    public void Reopen()
    {
        if (_movable is not null)
            (_bytes, _movable) = (_movable.Take(), null);
    }

    /// <summary>Frees the records' extent on the disk.</summary>
    public void Drop()
    {
        _movable?.Drop();
        _separateValues?.DropFrom(0);
    }

    /// <summary>Removes the records from one on.</summary>
    public void Truncate(int count)
    {
        Count = count;
        _separateValues?.DropFrom(count);
    }

    /// <summary>Allocates the bytes of an empty block.</summary>
    public void Allocate(int capacity) => _bytes = new byte[capacity];

    /// <summary>Keeps the old value of the last record outside the block.</summary>
    public void AddSeparateValue(MovableBytes value) => (_separateValues ??= new()).Add(Count - 1, value);

    /// <summary>Adds the record that has been written to <see cref="Free"/>.</summary>
    public void Add(int bytes, in HistoryLinks links)
    {
        if (Count + 1 == _offsets.Length)
        {
            Array.Resize(ref _offsets, 2 * _offsets.Length);
            Array.Resize(ref _links, _offsets.Length);
        }

        _links[Count] = links;
        _offsets[Count + 1] = _offsets[Count] + bytes;
        Count++;
    }

    private void LetMove(ScratchSpace? space)
    {
        if (space is null || Capacity < space.Memory.SmallestBytes)
            return;
        // Each block of a large deletion would soon give way to the next ones. By then it would be so old that only a
        // full garbage collection could free it.
        var isOfOneDeletion = Count > 1 && _links[0].IsDelete && _links[Count - 1].Revision == 0;
        _movable = new MovableBytes(space, _bytes, Used, evictsOthers: !isOfOneDeletion);
        _bytes = [];
    }
}
