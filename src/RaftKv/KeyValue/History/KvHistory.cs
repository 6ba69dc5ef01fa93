using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// The changes of the store in order, each with the state of its key before it (an undo log). The state after a change
/// is the one before the key's next change, or the present entry. So the present values need no copy here.
/// </summary>
/// <remarks>
/// <para>
/// Changes are records in large blocks of bytes, so the garbage collector has nothing to search. A record's number is
/// the number of its block and its slot there. Numbers grow, but differ between replicas: nothing that replicas must
/// agree on depends on them.
/// </para>
/// <para>
/// A record contains: the form of the old state, whether the change is a deletion, the revision, the key, and the old
/// state. An Append needs only the old length, because the old value is the beginning of the new one. After
/// <see cref="Sizes.AppendsInRow"/> such records in a row, there is one with the whole value, so that finding an old
/// value takes a limited number of steps.
/// </para>
/// </remarks>
internal sealed class KvHistory(Sizes sizes, ScratchSpace? space, WorkMeter work)
{
    private const int SlotBits = 16;

    // The list items of dropped blocks stay empty until they are half of the list, because removing them moves all
    // others.
    private readonly List<HistoryBlock> _blocks = [new HistoryBlock()];
    private int _dropped;

    // The number of the block in the first item. 0 is no record.
    private long _firstBlock = 1;

    // The first record that has not been dropped. Start is ahead of it until Drop has caught up.
    private long _first = 1L << SlotBits;

    /// <summary>The first record that belongs to the state.</summary>
    public long Start { get; private set; } = 1L << SlotBits;

    /// <summary>
    /// Records from here on are not dropped, although they may no longer belong to the state.
    /// </summary>
    public long Kept { get; set; } = long.MaxValue;

    /// <summary>The number after the last record.</summary>
    public long End => ((_firstBlock + _blocks.Count - 1) << SlotBits) + Last.Count;

    /// <summary>The last record. There must be one. Only the last block can be empty.</summary>
    public long Newest => Last.Count > 0 ? End - 1 : End - (1L << SlotBits) + _blocks[^2].Count - 1;

    /// <summary>The number of records since the beginning, without those that were taken back.</summary>
    public long Total => Last.RecordsBefore + Last.Count;

    /// <summary>The bytes of those records.</summary>
    public long TotalBytes => Last.BytesUpTo(Last.Count);

    /// <summary>The number of records that belong to the state.</summary>
    public long Count => CountFrom(Start);

    /// <summary>The bytes of the records that belong to the state.</summary>
    public long Bytes => BytesFrom(Start);

    /// <summary>The memory that cannot move to the disk, also of records that are compacted but not dropped.</summary>
    public long ResidentBytes => Last.ResidentBefore + Last.ResidentBytes - _blocks[_dropped].ResidentBefore;

    /// <summary>Whether <see cref="Drop"/> has work.</summary>
    public bool CanDrop => _first < Math.Min(Start, Kept);

    private HistoryBlock Last => _blocks[^1];

    /// <summary>The number of records from one on.</summary>
    public long CountFrom(long number) => Total - BlockOf(number).RecordsBefore - SlotOf(number);

    /// <summary>The bytes of the records from one on.</summary>
    public long BytesFrom(long number) => TotalBytes - BlockOf(number).BytesUpTo(SlotOf(number));

    /// <summary>The number of <see cref="SeparateValues"/> in the records before one, since the beginning.</summary>
    public long SeparateBefore(long number) => BlockOf(number).SeparateUpTo(SlotOf(number));

    /// <summary>Adds a change.</summary>
    /// <param name="revision">The revision that the change makes.</param>
    /// <param name="key">The key.</param>
    /// <param name="entry">The key's entry before the change; <see langword="null"/> if it is absent.</param>
    /// <param name="previous">The last record of the key; 0 if there is none.</param>
    /// <param name="change">The kind of change.</param>
    /// <param name="mayTake">Whether the entry may lose its value, which spares a copy and a read of the disk.</param>
    /// <returns>The number of the record.</returns>
    public long Add(long revision, KvKey key, KvEntry? entry, long previous, KvChange change, bool mayTake = false)
    {
        var form = entry is null ? HistoryRecord.Absent
            : change != KvChange.Extend ? HistoryRecord.Full
            : FormOfExtension(previous < Start ? 0 : previous);
        var isDelete = change == KvChange.Delete;
        // A shorter value is copied: on the disk, each separate one takes whole pages, and its own reads and writes.
        var separate = mayTake ? entry?.TakeValue(longFrom: sizes.HistoryBlockBytes / 4) : null;
        var value = form == HistoryRecord.Full && separate is null ? entry!.LiveValue.Span : [];
        var block = BlockWithSpace(HistoryRecord.MostBytes(key) + value.Length, revision);
        var head = HistoryRecord.Write(block.Free, form, isDelete, revision, key, entry);
        value.CopyTo(block.Free[head..]);
        var number = Link(block, head + value.Length, previous, revision, form, isDelete);
        if (separate is not null)
            block.AddSeparateValue(separate);
        return number;
    }

    /// <summary>Adds a record from a snapshot.</summary>
    /// <param name="record">The bytes of the record.</param>
    /// <param name="previous">The last record of the key; 0 if there is none.</param>
    public long Add(ReadOnlySpan<byte> record, long previous)
    {
        var reader = new SpanReader(record, "history");
        var head = HistoryRecord.Read(ref reader);
        var block = BlockWithSpace(record.Length, head.Revision);
        record.CopyTo(block.Free);
        return Link(block, record.Length, previous, head.Revision, head.Form, head.IsDelete);
    }

    /// <summary>Reads a record's head.</summary>
    public HistoryRecord Read(long number)
    {
        work.Visit();
        var bytes = BlockOf(number).Record(SlotOf(number));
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
        if (record.Form == HistoryRecord.Full)
            return state with { Value = ValueOf(number, state.Value, length) };
        // The old value is the beginning of every later one, up to the next record with a whole value.
        var next = number;
        do
        {
            next = LinksOf(next).Next;
            if (next == 0)
                return state with { Value = entry!.Value[..length] };
        }
        while (LinksOf(next).Form != HistoryRecord.Full);
        var (later, _) = Read(next).ReadOldState(key);
        return state with { Value = ValueOf(next, later.Value, length) };
    }

    /// <summary>
    /// Begins a new block, so that the number of the next record is known, and stays valid until it is dropped.
    /// </summary>
    /// <returns>The number.</returns>
    public long BeginBlock()
    {
        CloseLast();
        return End;
    }

    /// <summary>Whether a change deleted its key.</summary>
    public bool IsDelete(long number) => LinksOf(number).IsDelete;

    /// <summary>Whether a reader of a record must wait for the disk.</summary>
    public bool IsCold(long number) => BlockOf(number).IsCold;

    /// <summary>Reads the block of the last record, which <see cref="TakeBack"/> opens again.</summary>
    public void PeekNewest() => BlockOf(Newest).Peek();

    /// <inheritdoc cref="HistoryLinks.Form"/>
    public byte FormOf(long number) => LinksOf(number).Form;

    /// <summary>Whether a change created its key.</summary>
    public bool IsCreation(long number) => LinksOf(number).Form == HistoryRecord.Absent;

    /// <summary>The next record of the same key; 0 if there is none.</summary>
    public long NextOfKey(long number) => LinksOf(number).Next;

    /// <summary>
    /// The first change of a key from a record on; 0 if there is none. It takes O(log n) steps, because each record has
    /// a link that jumps over many earlier ones (Myers 1983).
    /// </summary>
    /// <param name="last">The last record of the key.</param>
    /// <param name="position">The record. The history must keep it.</param>
    public long FirstFrom(long last, long position)
    {
        if (last < position)
            return 0;
        while (true)
        {
            ref var links = ref LinksOf(last);
            if (links.Jump >= position)
                last = links.Jump;
            else if (links.Previous >= position)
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

        return Existing(Math.Max(_first, ((_firstBlock + low) << SlotBits) + first));
    }

    /// <summary>The oldest revision of which only this many bytes of history follow, to compact to.</summary>
    public long RevisionWithin(long bytes)
    {
        var position = TotalBytes - bytes;
        var low = LastBlockWhere(block => block.BytesBefore <= position);
        var slot = 0;
        while (slot < _blocks[low].Count && _blocks[low].BytesUpTo(slot) < position)
            slot++;
        var number = Existing(((_firstBlock + low) << SlotBits) + slot);
        // The last record alone may be longer.
        return RevisionOf(Math.Max(Start, number == End ? Newest : number));
    }

    /// <summary>The record after another, or <see cref="End"/>.</summary>
    public long After(long number) => Existing(number + 1);

    /// <summary>Removes the last record.</summary>
    public void TakeBack()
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
        Last.Truncate(Last.Count - 1);
    }

    /// <summary>
    /// The record of the same key before another; 0 if there is none. It may no longer belong to the state.
    /// </summary>
    public long PreviousOfKey(long number) => LinksOf(number).Previous;

    /// <summary>Ends the part before a revision. <see cref="Drop"/> then frees its memory.</summary>
    public void Compact(long revision) => Start = Existing(Math.Max(Start, FirstOf(revision)));

    /// <summary>Closes the block of the last record before a position, so that it can be rewritten.</summary>
    /// <returns>The block, the number of its first record, and the next block.</returns>
    public (HistoryBlock Block, long First, HistoryBlock Next) CloseBlockBefore(long position)
    {
        var first = position - 1 - SlotOf(position - 1);
        if (BlockOf(first) == Last)
            BeginBlock();
        return (BlockOf(first), first, BlockOf(first + (1L << SlotBits)));
    }

    /// <summary>Forgets everything. No entry may have a record.</summary>
    public void Clear()
    {
        while (_blocks.Count - _dropped > 1)
            DropBlock();
        Last.Truncate(0);
        _first = Start = End;
    }

    /// <summary>The record that <see cref="Drop"/> would drop; 0 if there is none.</summary>
    public long NextToDrop()
    {
        (_first, Start) = (Existing(_first), Existing(Start));
        while (_firstBlock + _dropped < _first >> SlotBits)
            DropBlock();

        return CanDrop ? _first : 0;
    }

    /// <summary>
    /// Drops a record from before <see cref="Start"/>, so that much history does not hold up the node's loop.
    /// </summary>
    /// <returns>Its number; 0 if there is none.</returns>
    public long Drop()
    {
        if (NextToDrop() == 0)
            return 0;
        BlockOf(_first).SeparateValue(SlotOf(_first))?.Drop();
        return _first++;
    }

    /// <summary>A view of the records from one on. It stays valid while the history goes on.</summary>
    public RecordWalk Cut(long from)
    {
        var first = (int)((from >> SlotBits) - _firstBlock);
        return new RecordWalk([.. _blocks.Skip(first).Select(block => (block, block.Count))], SlotOf(from));
    }

    private static int SlotOf(long number) => (int)(number & ((1 << SlotBits) - 1));

    /// <summary>The beginning of a record's old value, which is in the block or beside it.</summary>
    private ReadOnlyMemory<byte> ValueOf(long number, ReadOnlyMemory<byte> inBlock, int length)
    {
        if (BlockOf(number).SeparateValue(SlotOf(number)) is { } separate)
            return separate.Read().AsMemory(0, length);
        // Copy a short value. Otherwise its reader would keep a whole block from the disk in memory.
        var value = inBlock[..length];
        return space is not null && length < sizes.HistoryBlockBytes / 2 ? value.ToArray() : value;
    }

    private byte FormOfExtension(long previous)
    {
        var before = previous == 0 ? HistoryRecord.Full : Math.Max(HistoryRecord.Full, LinksOf(previous).Form);
        return before > sizes.AppendsInRow ? HistoryRecord.Full : (byte)(before + 1);
    }

    /// <summary>The index of the last block that meets a condition, or else of the first.</summary>
    private int LastBlockWhere(Func<HistoryBlock, bool> holds)
    {
        var low = _dropped;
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

    /// <summary>The revision that a change made.</summary>
    public long RevisionOf(long number) => BlockOf(number).FirstRevision + LinksOf(number).Revision;

    /// <summary>The first record at or after a number, or <see cref="End"/>.</summary>
    public long Existing(long number) =>
        number < _first ? Existing(_first)
        : SlotOf(number) == BlockOf(number).Count && number < End ? ((number >> SlotBits) + 1) << SlotBits
        : number;

    private HistoryBlock BlockOf(long number) => _blocks[(int)((number >> SlotBits) - _firstBlock)];

    private ref HistoryLinks LinksOf(long number)
    {
        work.Visit();
        return ref BlockOf(number).Links(SlotOf(number));
    }

    private HistoryBlock BlockWithSpace(int bytes, long revision)
    {
        if (Last.Free.Length >= bytes && Last.Count < (1 << SlotBits) - 1
            && (Last.Count == 0 || revision - Last.FirstRevision <= ushort.MaxValue))
            return Last;
        var capacity = Math.Min(Math.Max(2 * Last.Capacity, 256), sizes.HistoryBlockBytes);
        CloseLast();
        Last.Allocate(Math.Max(capacity, bytes));
        return Last;
    }

    private void CloseLast()
    {
        if (Last.Count > 0)
            _blocks.Add(Last.Close(space));
    }

    private void DropBlock()
    {
        work.Visit();
        _blocks[_dropped].Drop();
        _blocks[_dropped++] = null!;
        if (2 * _dropped < _blocks.Count)
            return;
        _blocks.RemoveRange(0, _dropped);
        work.Copy(sizeof(long) * _blocks.Count);
        _firstBlock += _dropped;
        _dropped = 0;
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
            Revision = (ushort)(revision - block.FirstRevision),
            Form = form,
            IsDelete = isDelete,
        };
        if (previous != 0)
        {
            ref var last = ref LinksOf(previous);
            last.Next = number;
            if (last.HasTwinJump && last.Jump >= _first)
                links.JumpOver(LinksOf(last.Jump));
            else
                links.JumpTo(last);
        }

        work.Visit();
        work.Copy(bytes);
        block.Add(bytes, links);
        return number;
    }
}
