using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// The changes of the store in order, each with the state of its key before it (an undo log). The state after a change
/// is the one before the key's next change, or the present entry. So the present values need no copy here.
/// </summary>
/// <remarks>
/// <para>
/// Changes are records in large blocks of bytes, so the garbage collector has nothing to search. A record's number is
/// the number of its block and its place there. Numbers grow, but differ between replicas: nothing that replicas must
/// agree on depends on them.
/// </para>
/// <para>
/// A record contains: the form of the old state, whether the change is a deletion, the revision, the key, and the old
/// state. An Append needs only the old length, because the old value is the beginning of the new one. After
/// <see cref="Sizes.AppendsInRow"/> such records in a row, there is one with the whole value, so that finding an old
/// value takes a limited number of steps.
/// </para>
/// </remarks>
internal sealed class KvHistory(Sizes sizes, ScratchSpace? space)
{
    private const int PlaceBits = 16;

    private readonly List<HistoryBlock> _blocks = [new HistoryBlock(0, 0, 0)];

    // The number of the first block. 0 is no record.
    private long _firstBlock = 1;

    // The first record that has not been dropped. Start is ahead of it until Drop has caught up.
    private long _first = 1L << PlaceBits;

    /// <summary>The first record that belongs to the state.</summary>
    public long Start { get; private set; } = 1L << PlaceBits;

    /// <summary>
    /// Records from here on are not dropped, although they may no longer belong to the state.
    /// </summary>
    public long Kept { get; set; } = long.MaxValue;

    /// <summary>The number after the last record.</summary>
    public long End => ((_firstBlock + _blocks.Count - 1) << PlaceBits) + Last.Count;

    /// <summary>The number of records since the beginning, without those that were taken back.</summary>
    public long Total => Last.RecordsBefore + Last.Count;

    /// <summary>The number of records that belong to the state.</summary>
    public long Count => CountFrom(Start);

    /// <summary>The bytes of the records that belong to the state.</summary>
    public long Bytes => BytesFrom(Start);

    /// <summary>The memory that cannot move to the disk, also of records that are compacted but not dropped.</summary>
    public long ResidentBytes => (HistoryBlock.IndexBytes * CountFrom(_first))
        + ((long)HistoryBlock.ObjectBytes * _blocks.Count) + (space is null ? BytesFrom(_first) : Last.Capacity);

    /// <summary>Whether <see cref="Drop"/> has work.</summary>
    public bool CanDrop => _first < Math.Min(Start, Kept);

    private HistoryBlock Last => _blocks[^1];

    /// <summary>The number of records from one on.</summary>
    public long CountFrom(long number) => Total - BlockOf(number).RecordsBefore - PlaceOf(number);

    /// <summary>The bytes of the records from one on.</summary>
    public long BytesFrom(long number) =>
        Last.BytesBefore + Last.Used - BlockOf(number).BytesBefore - BlockOf(number).OffsetOf(PlaceOf(number));

    /// <summary>Adds a change.</summary>
    /// <param name="revision">The revision that the change makes.</param>
    /// <param name="key">The key.</param>
    /// <param name="entry">The key's entry before the change; <see langword="null"/> if it is absent.</param>
    /// <param name="previous">The last record of the key; 0 if there is none.</param>
    /// <param name="change">The kind of change.</param>
    /// <returns>The number of the record.</returns>
    public long Add(long revision, KvKey key, KvEntry? entry, long previous, KvChange change)
    {
        var form = entry is null ? HistoryRecord.Absent
            : change != KvChange.Extend ? HistoryRecord.Whole
            : FormOfExtension(previous < Start ? 0 : previous);
        var isDelete = change == KvChange.Delete;
        var block = RoomFor(HistoryRecord.MostBytes(form, key, entry), revision);
        var bytes = HistoryRecord.Write(block.Free, form, isDelete, revision, key, entry);
        return Link(block, bytes, previous, revision, form, isDelete);
    }

    /// <summary>Adds a record from a snapshot.</summary>
    /// <param name="record">The bytes of the record.</param>
    /// <param name="previous">The last record of the key; 0 if there is none.</param>
    public long Add(ReadOnlySpan<byte> record, long previous)
    {
        var reader = new SpanReader(record, "history");
        var head = HistoryRecord.Read(ref reader);
        var block = RoomFor(record.Length, head.Revision);
        record.CopyTo(block.Free);
        return Link(block, record.Length, previous, head.Revision, head.Form, head.IsDelete);
    }

    /// <summary>Reads a record's head.</summary>
    public HistoryRecord Read(long number)
    {
        var bytes = BlockOf(number).Record(PlaceOf(number));
        var reader = new SpanReader(bytes.Span, "history");
        return HistoryRecord.Read(ref reader) with { Bytes = bytes };
    }

    /// <summary>The state of a key before a change; <see langword="null"/> if it was absent.</summary>
    /// <param name="number">The record of the change.</param>
    /// <param name="key">The key of the record.</param>
    /// <param name="entry">The present entry of the key; <see langword="null"/> if it is absent.</param>
    public KvItem? Before(long number, KvKey key, KvEntry? entry)
    {
        var record = Read(number);
        if (record.IsCreation)
            return null;
        var (state, length) = record.ReadOldState(key);
        if (record.Form == HistoryRecord.Whole)
            return state with { Value = Detach(state.Value) };
        // The old value is the beginning of every later one, up to the next record with a whole value.
        var next = number;
        do
        {
            next = LinksOf(next).Next;
            if (next == 0)
                return state with { Value = entry!.Value[..length] };
        }
        while (LinksOf(next).Form != HistoryRecord.Whole);
        var (later, _) = Read(next).ReadOldState(key);
        return state with { Value = Detach(later.Value[..length]) };
    }

    /// <summary>
    /// Begins a new block, so that the number of the next record is known, and stays valid until it is dropped.
    /// </summary>
    /// <returns>The number.</returns>
    public long BeginBlock()
    {
        if (Last.Count > 0)
            Append(new HistoryBlock(Total, Last.BytesBefore + Last.Used, 0));
        return End;
    }

    /// <summary>Whether a change deleted its key.</summary>
    public bool IsDelete(long number) => LinksOf(number).IsDelete;

    /// <summary>Whether a change created its key.</summary>
    public bool IsCreation(long number) => LinksOf(number).Form == HistoryRecord.Absent;

    /// <summary>The next record of the same key; 0 if there is none.</summary>
    public long NextOfKey(long number) => LinksOf(number).Next;

    /// <summary>
    /// The first change of a key after a revision; 0 if there is none. It takes O(log n) steps, because each record has
    /// a link that jumps over many earlier ones (Myers 1983).
    /// </summary>
    /// <param name="last">The last record of the key.</param>
    /// <param name="revision">The revision.</param>
    public long FirstAfter(long last, long revision)
    {
        if (!IsAfter(last, revision))
            return 0;
        while (true)
        {
            ref var links = ref LinksOf(last);
            if (IsAfter(links.Jump, revision))
                last = links.Jump;
            else if (IsAfter(links.Previous, revision))
                last = links.Previous;
            else
                return last;
        }
    }

    /// <summary>The first record of a revision or a later one; <see cref="End"/> if there is none.</summary>
    public long FirstOf(long revision)
    {
        var low = LastBlockWhere(block => block.Count > 0 && block.FirstRevision < revision);
        var (first, end) = (0, _blocks[low].Count);
        while (first < end)
        {
            var middle = (first + end) / 2;
            if (_blocks[low].FirstRevision + _blocks[low].Links(middle).Revision < revision)
                first = middle + 1;
            else
                end = middle;
        }

        return Existing(Math.Max(Start, ((_firstBlock + low) << PlaceBits) + first));
    }

    /// <summary>The oldest revision of which only this many bytes of history follow, to compact to.</summary>
    public long RevisionWithin(long bytes)
    {
        var position = Last.BytesBefore + Last.Used - bytes;
        var low = LastBlockWhere(block => block.BytesBefore <= position);
        var place = 0;
        while (place < _blocks[low].Count && _blocks[low].BytesBefore + _blocks[low].OffsetOf(place) < position)
            place++;
        var number = Existing(((_firstBlock + low) << PlaceBits) + place);
        if (number == End)
        {
            // The last record alone is longer. Only the last block can be empty.
            var last = Last.Count > 0 ? _blocks.Count - 1 : _blocks.Count - 2;
            number = ((_firstBlock + last) << PlaceBits) + _blocks[last].Count - 1;
        }

        return RevisionOf(Math.Max(Start, number));
    }

    /// <summary>The record after another, or <see cref="End"/>.</summary>
    public long After(long number) => Existing(number + 1);

    /// <summary>The number of records from one on to the end of its block.</summary>
    public int LeftInBlock(long number) => BlockOf(number).Count - PlaceOf(number);

    /// <summary>Removes the last record.</summary>
    /// <returns>The record, which stays valid until the next one is added.</returns>
    public long TakeBack()
    {
        // Only the last block can be empty.
        if (Last.Count == 0)
        {
            _blocks.RemoveAt(_blocks.Count - 1);
            Last.Reopen();
        }

        var number = End - 1;
        ref var links = ref LinksOf(number);
        if (links.Previous != 0)
            LinksOf(links.Previous).Next = 0;
        Last.Count--;
        return number;
    }

    /// <summary>
    /// The record of the same key before another; 0 if there is none. It may no longer belong to the state.
    /// </summary>
    public long PreviousOfKey(long number) => LinksOf(number).Previous;

    /// <summary>Ends the part before a revision. <see cref="Drop"/> then frees its memory.</summary>
    public void Compact(long revision) => Start = FirstOf(revision);

    /// <summary>Forgets everything. No entry may have a record.</summary>
    public void Clear()
    {
        while (_blocks.Count > 1)
            DropBlock();
        Last.Count = 0;
        _first = Start = End;
    }

    /// <summary>
    /// Drops a record from before <see cref="Start"/>, so that much history does not hold up the node's loop.
    /// </summary>
    /// <returns>Its number, while its bytes can still be read; 0 if there is none.</returns>
    public long Drop()
    {
        (_first, Start) = (Existing(_first), Existing(Start));
        while (_firstBlock < _first >> PlaceBits)
            DropBlock();

        return CanDrop ? _first++ : 0;
    }

    /// <summary>
    /// A view of the records from one on, each with the number of the key's record before it. It stays valid while the
    /// history goes on.
    /// </summary>
    public IEnumerator<(ReadOnlyMemory<byte> Record, long Previous)> Cut(long from)
    {
        var first = (int)((from >> PlaceBits) - _firstBlock);
        return HistoryBlock.Walk([.. _blocks.Skip(first).Select(block => (block, block.Count))], PlaceOf(from));
    }

    private static int PlaceOf(long number) => (int)(number & ((1 << PlaceBits) - 1));

    /// <summary>Copies a short value. Otherwise its reader would keep a whole block from the disk in memory.</summary>
    private ReadOnlyMemory<byte> Detach(ReadOnlyMemory<byte> value) =>
        space is not null && value.Length < sizes.HistoryBlockBytes / 2 ? value.ToArray() : value;

    private byte FormOfExtension(long previous)
    {
        var before = previous == 0 ? HistoryRecord.Whole : Math.Max(HistoryRecord.Whole, LinksOf(previous).Form);
        return before > sizes.AppendsInRow ? HistoryRecord.Whole : (byte)(before + 1);
    }

    /// <summary>The index of the last block that meets a condition, or else of the block of the start.</summary>
    private int LastBlockWhere(Func<HistoryBlock, bool> holds)
    {
        var low = (int)((Start >> PlaceBits) - _firstBlock);
        var high = _blocks.Count - 1;
        while (low < high)
        {
            var middle = high - ((high - low) / 2);
            if (holds(_blocks[middle]))
                low = middle;
            else
                high = middle - 1;
        }

        return low;
    }

    private bool IsAfter(long number, long revision) => number >= Start && RevisionOf(number) > revision;

    private long RevisionOf(long number) => BlockOf(number).FirstRevision + LinksOf(number).Revision;

    /// <summary>The first record at or after a number, or <see cref="End"/>.</summary>
    public long Existing(long number) =>
        PlaceOf(number) == BlockOf(number).Count && number < End ? ((number >> PlaceBits) + 1) << PlaceBits : number;

    private HistoryBlock BlockOf(long number) => _blocks[(int)((number >> PlaceBits) - _firstBlock)];

    private ref HistoryLinks LinksOf(long number) => ref BlockOf(number).Links(PlaceOf(number));

    private HistoryBlock RoomFor(int bytes, long revision)
    {
        if (Last.Free.Length >= bytes && Last.Count < (1 << PlaceBits) - 1
            && (Last.Count == 0 || revision - Last.FirstRevision <= ushort.MaxValue))
            return Last;
        var capacity = Math.Min(Math.Max(2 * Last.Capacity, 256), sizes.HistoryBlockBytes);
        var expected = Last.Count + (Last.Count / 8);
        var next = new HistoryBlock(Total, Last.BytesBefore + Last.Used, Math.Max(capacity, bytes), expected);
        if (Last.Count > 0)
            Append(next);
        else
            _blocks[^1] = next;
        return next;
    }

    private void Append(HistoryBlock block)
    {
        Last.Close(space);
        _blocks.Add(block);
    }

    private void DropBlock()
    {
        _blocks[0].Drop();
        _blocks.RemoveAt(0);
        _firstBlock++;
    }

    private long Link(HistoryBlock block, int bytes, long previous, long revision, byte form, bool isDelete)
    {
        if (block.Count == 0)
            block.FirstRevision = revision;
        if (previous < _first)
            previous = 0;
        var number = End;
        var links = new HistoryLinks
        {
            Previous = previous,
            Jump = previous,
            Revision = (ushort)(revision - block.FirstRevision),
            Form = form,
            IsDelete = isDelete,
        };
        if (previous != 0)
        {
            ref var last = ref LinksOf(previous);
            last.Next = number;
            links.Depth = last.Depth + 1;
            if (last.Jump >= Start && LinksOf(last.Jump) is var far && far.Jump >= Start
                && last.Depth - far.Depth == far.Depth - LinksOf(far.Jump).Depth)
                links.Jump = far.Jump;
        }

        block.Add(bytes, links);
        return number;
    }
}
