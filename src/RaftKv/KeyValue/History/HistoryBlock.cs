namespace RaftKv.KeyValue;

/// <summary>
/// Some records of a <see cref="KvHistory"/>, one after the other. Records never change. The bytes of a full block can
/// move to the disk.
/// </summary>
/// <param name="recordsBefore">The number of records in earlier blocks.</param>
/// <param name="bytesBefore">The bytes of the records in earlier blocks.</param>
/// <param name="capacity">The length of the block.</param>
/// <param name="expectedRecords">How many records fit before the index of the block must grow.</param>
internal sealed class HistoryBlock(long recordsBefore, long bytesBefore, int capacity, int expectedRecords = 0)
{
    /// <summary>The memory of a record that stays when its bytes move: links, offset, and room to grow.</summary>
    public const int IndexBytes = 44;

    /// <summary>The memory of a block without its records.</summary>
    public const int ObjectBytes = 400;

    private const int FewRecords = 4;

    private byte[] _bytes = new byte[capacity];

    // Has the records instead if they may move to the disk.
    private MovableBytes? _movable;

    // One more than records: the end of the last one.
    private int[] _offsets = new int[expectedRecords + FewRecords];
    private HistoryLinks[] _links = new HistoryLinks[expectedRecords + FewRecords];

    public int Capacity => _bytes.Length;

    public long RecordsBefore => recordsBefore;

    public long BytesBefore => bytesBefore;

    /// <summary>The number of records.</summary>
    public int Count { get; set; }

    /// <summary>The revision of the first record.</summary>
    public long FirstRevision { get; set; }

    public int Used => _offsets[Count];

    public Span<byte> Free => _bytes.AsSpan(Used);

    /// <summary>Reads so many records of each block, from a place in the first one on.</summary>
    public static IEnumerator<(ReadOnlyMemory<byte> Record, long Previous)> Walk(
        (HistoryBlock Block, int Count)[] blocks, int place)
    {
        foreach (var (block, count) in blocks)
        {
            var bytes = block.Peek();
            for (; place < count; place++)
                yield return (block.Record(place, bytes), block.Links(place).Previous);
            place = 0;
        }
    }

    public int OffsetOf(int place) => _offsets[place];

    public ReadOnlyMemory<byte> Record(int place) => Record(place, _movable?.Read() ?? _bytes);

    /// <summary>Returns a record of bytes that <see cref="Peek"/> has returned.</summary>
    public ReadOnlyMemory<byte> Record(int place, byte[] bytes) =>
        bytes.AsMemory(_offsets[place].._offsets[place + 1]);

    /// <summary>Reads all records. If they are on the disk, they stay there.</summary>
    public byte[] Peek() => _movable?.Peek() ?? _bytes;

    public ref HistoryLinks Links(int place) => ref _links[place];

    /// <summary>Lets the records move to the disk, because no more are added.</summary>
    public void Close(ScratchSpace? space)
    {
        // A block that a large record has ended early may be almost empty.
        if (space is not null && Capacity >= space.Memory.SmallestBytes)
            (_movable, _bytes) = (new MovableBytes(space, _bytes, Used), []);
    }

    /// <summary>Lets records be added again.</summary>
    public void Reopen()
    {
        if (_movable is not null)
            (_bytes, _movable) = (_movable.Take(), null);
    }

    /// <summary>Frees the records' place on the disk.</summary>
    public void Drop() => _movable?.Drop();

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
}

/// <summary>
/// Describes a record, so that it need not be read from the disk. The numbers are those of other records of the same
/// key; 0: none. They may have been dropped.
/// </summary>
internal struct HistoryLinks
{
    public long Previous;
    public long Next;

    /// <summary>An earlier record, see <see cref="KvHistory.FirstAfter"/>.</summary>
    public long Jump;

    /// <summary>The number of earlier records of the key, as far as they were kept.</summary>
    public int Depth;

    /// <summary>The difference to the revision of the block's first record.</summary>
    public ushort Revision;

    /// <summary>See <see cref="HistoryRecord.Form"/>.</summary>
    public byte Form;

    /// <summary>See <see cref="HistoryRecord.IsDelete"/>.</summary>
    public bool IsDelete;
}
