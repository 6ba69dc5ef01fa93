using System.ComponentModel;
using System.Numerics;
using RaftKv.Diagnostics;

namespace RaftKv.Consensus;

/// <summary>
/// The log in memory: the entries after a base position with a known term. The entries are stored in chunks, so that
/// growth does not copy them. Slots are not overwritten while effects contain slices of them. After that, dropped
/// chunks are reused, so a log that is compacted regularly allocates no memory.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftLog
{
    /// <summary>
    /// The initial size of the first chunk. It grows by doubling, so that a short log needs little memory.
    /// </summary>
    private const int FewSlots = 32;

    /// <summary>The most chunks that are kept for reuse: 1.3 MB.</summary>
    private const int MaxReusableChunks = 64;

    private readonly int _chunkBits;
    private readonly List<LogEntry[]> _chunks = [];
    private readonly List<LogEntry[]> _dropped = [];
    private readonly Stack<LogEntry[]> _reusableChunks = [];
    private long _firstChunk;

    /// <summary>Creates a log that starts after a snapshot or from nothing.</summary>
    /// <param name="start">The last entry before the log.</param>
    /// <param name="entries">
    /// The number of entries that will be appended at once. The first chunk gets room for them.
    /// </param>
    /// <param name="sizes">The size of a chunk; <see langword="null"/>: the default.</param>
    internal RaftLog(SnapshotId start, int entries = 0, Sizes? sizes = null)
    {
        _chunkBits = (sizes ?? Sizes.Default).LogChunkBits;
        Restart(start);
        if (entries > 0)
            _chunks.Add(NewChunk(Math.Min(ChunkSize, Slot(FirstIndex) + entries)));
    }

    /// <summary>The position before the first entry. All entries up to it were compacted.</summary>
    public LogIndex BaseIndex { get; private set; }

    /// <summary>The term of the entry at <see cref="BaseIndex"/>.</summary>
    public Term BaseTerm { get; private set; }

    /// <summary>The position of the first entry. The entry need not exist yet.</summary>
    public LogIndex FirstIndex => BaseIndex.Next;

    /// <summary>The position of the last entry; <see cref="BaseIndex"/> if there is none.</summary>
    public LogIndex LastIndex { get; private set; }

    /// <summary>The term of the last entry; <see cref="BaseTerm"/> if there is none.</summary>
    public Term LastTerm { get; private set; }

    /// <summary>The payload bytes of all entries.</summary>
    public long PayloadBytes { get; private set; }

    private int ChunkSize => 1 << _chunkBits;

    /// <summary>The entry at <paramref name="index"/>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The log does not contain the entry.</exception>
    public ref readonly LogEntry this[LogIndex index]
    {
        get
        {
            if (index <= BaseIndex || index > LastIndex)
                throw OutOfRange(index);
            return ref ChunkOf(index)[Slot(index)];
        }
    }

    /// <summary>The term at a position from <see cref="BaseIndex"/> to <see cref="LastIndex"/>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The position is outside.</exception>
    public Term TermAt(LogIndex index) => index == BaseIndex ? BaseTerm : this[index].Term;

    /// <summary>Whether the log has an entry with this index and term.</summary>
    public bool Contains(LogIndex index, Term term) =>
        index >= BaseIndex && index <= LastIndex && TermAt(index) == term;

    /// <summary>
    /// Returns consecutive entries from <paramref name="from"/> on, with at most <paramref name="maxBytes"/> of payload
    /// but at least one entry. There may be fewer than allowed. The result is empty only after the last entry.
    /// </summary>
    /// <param name="from">The first entry.</param>
    /// <param name="maxBytes">The limit.</param>
    /// <param name="bytes">The payload bytes of the result.</param>
    public ReadOnlyMemory<LogEntry> Slice(LogIndex from, long maxBytes, out long bytes) =>
        Limit(Slice(from, LastIndex), maxBytes, out bytes);

    /// <summary>Returns the first entries with at most so many bytes of payload, but at least one entry.</summary>
    internal static ReadOnlyMemory<LogEntry> Limit(ReadOnlyMemory<LogEntry> entries, long maxBytes, out long bytes)
    {
        var span = entries.Span;
        bytes = 0L;
        for (var count = 0; count < span.Length; count++)
        {
            var more = span[count].Data.Length;
            if (bytes + more > maxBytes && count > 0)
                return entries[..count];
            bytes += more;
        }

        return entries;
    }

    /// <summary>
    /// Returns consecutive entries from <paramref name="from"/> to <paramref name="through"/>, at least one. There may
    /// be fewer. The result is empty only if <paramref name="from"/> is after <paramref name="through"/>.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Slice(LogIndex from, LogIndex through)
    {
        if (from > through)
            return default;
        if (from <= BaseIndex || through > LastIndex)
            throw OutOfRange(from <= BaseIndex ? from : through);
        var slot = Slot(from);
        return ChunkOf(from).AsMemory(slot, (int)Math.Min(ChunkSize - slot, through - from + 1));
    }

    /// <summary>
    /// The last position up to <paramref name="index"/> whose term is at most <paramref name="term"/>. If there is
    /// none, the position before <see cref="BaseIndex"/>. If <paramref name="index"/> was compacted,
    /// <paramref name="index"/> itself.
    /// </summary>
    internal LogIndex LastWithTermAtMost(LogIndex index, Term term)
    {
        if (index < BaseIndex)
            return index;
        var low = BaseIndex.Previous;
        var high = LogIndex.Min(index, LastIndex);
        while (low < high)
        {
            var middle = high - ((high - low) / 2);
            if (TermAt(middle) <= term)
                low = middle;
            else
                high = middle.Previous;
        }

        return low;
    }

    /// <summary>Makes dropped chunks reusable. Call this when no effects contain slices any more.</summary>
    internal void ReuseDropped()
    {
        foreach (var chunk in _dropped)
        {
            if (_reusableChunks.Count == MaxReusableChunks)
                break;
            if (chunk.Length < ChunkSize)
                continue;
            // Release the payloads.
            Array.Clear(chunk);
            _reusableChunks.Push(chunk);
        }

        _dropped.Clear();
    }

    /// <summary>Appends the entry that follows the last one.</summary>
    internal void Append(in LogEntry entry)
    {
        if (entry.Index != LastIndex.Next || entry.Term < LastTerm)
        {
            throw new InvariantViolationException(
                "log matching", $"entry {entry.Index}@{entry.Term} cannot follow {LastIndex}@{LastTerm}");
        }

        var slot = Slot(entry.Index);
        var position = (int)(Chunk(entry.Index) - _firstChunk);
        if (position == _chunks.Count)
            _chunks.Add(NewChunk(position == 0 ? slot + 1 : ChunkSize));
        else if (slot == _chunks[position].Length)
            Replace(position, 0, slot, slot + 1);
        _chunks[position][slot] = entry;
        PayloadBytes += entry.Data.Length;
        LastIndex = entry.Index;
        LastTerm = entry.Term;
    }

    /// <summary>Removes the entry at <paramref name="index"/> and all later ones.</summary>
    internal void TruncateFrom(LogIndex index)
    {
        if (index <= BaseIndex || index > LastIndex)
            throw OutOfRange(index);
        PayloadBytes -= PayloadBetween(index, LastIndex);
        var position = (int)(Chunk(index) - _firstChunk);
        var kept = Slot(index);
        if (kept > 0)
            Replace(position, 0, kept, kept);
        var keptChunks = kept > 0 ? position + 1 : position;
        Drop(keptChunks, _chunks.Count - keptChunks);
        LastTerm = TermAt(index.Previous);
        LastIndex = index.Previous;
    }

    /// <summary>Removes the entries up to <paramref name="index"/>, which becomes the base.</summary>
    internal void CompactThrough(LogIndex index)
    {
        BaseTerm = TermAt(index);
        PayloadBytes -= PayloadBetween(FirstIndex, index);
        BaseIndex = index;
        var dropped = (int)(Chunk(FirstIndex) - _firstChunk);
        Drop(0, dropped);
        _firstChunk += dropped;
        var start = Slot(FirstIndex);
        if (start > 0 && _chunks.Count > 0)
            Replace(0, start, _chunks[0].Length - start, _chunks[0].Length);
    }

    /// <summary>Removes all entries. The log continues after <paramref name="snapshot"/>.</summary>
    internal void Restart(SnapshotId snapshot)
    {
        Drop(0, _chunks.Count);
        PayloadBytes = 0;
        BaseIndex = LastIndex = snapshot.Index;
        BaseTerm = LastTerm = snapshot.Term;
        _firstChunk = Chunk(FirstIndex);
    }

    private long Chunk(LogIndex index) => (index.Value - 1) >> _chunkBits;

    private int Slot(LogIndex index) => (int)((index.Value - 1) & (ChunkSize - 1));

    private long PayloadBetween(LogIndex from, LogIndex through)
    {
        var bytes = 0L;
        while (from <= through)
        {
            var entries = Slice(from, through).Span;
            foreach (ref readonly var entry in entries)
                bytes += entry.Data.Length;
            from = new LogIndex(from.Value + entries.Length);
        }

        return bytes;
    }

    // Existing slices keep the old chunk. The copy does not contain the dropped entries, so their memory can be
    // released.
    private void Replace(int position, int start, int count, int slots)
    {
        var copy = NewChunk(slots);
        Array.Copy(_chunks[position], start, copy, start, count);
        _dropped.Add(_chunks[position]);
        _chunks[position] = copy;
    }

    private void Drop(int position, int count)
    {
        for (var i = 0; i < count; i++)
            _dropped.Add(_chunks[position + i]);
        _chunks.RemoveRange(position, count);
    }

    private LogEntry[] NewChunk(int slots) => _reusableChunks.TryPop(out var reused) ? reused
        : new LogEntry[Math.Min(ChunkSize, Math.Max(FewSlots, (int)BitOperations.RoundUpToPowerOf2((uint)slots)))];

    private LogEntry[] ChunkOf(LogIndex index) => _chunks[(int)(Chunk(index) - _firstChunk)];

    private ArgumentOutOfRangeException OutOfRange(LogIndex index) =>
        new(nameof(index), $"Index {index} is outside the log: base {BaseIndex}, last {LastIndex}.");
}
