using System.Buffers.Binary;
using System.Text;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Reads a log in the format RFKVWAL1, and writes nothing. That log has one group, so its records name none.
/// Its batches are those of today.
/// </summary>
/// <remarks>
/// A segment's header has one sector: magic (8 bytes), checksum of the rest (4), format version (4), then 8 bytes each
/// for sequence number, segment length, number and checksum of the previous batch, term, vote, snapshot index and term,
/// and last log index, then node id (4), length of the cluster id (4) and cluster id.
/// </remarks>
internal sealed class Wal1Log(StorageIdentity identity)
{
    private const ulong Magic = 0x31_4C_41_57_56_4B_46_52;
    private static readonly FormatVersions _versions = new(1, 1);

    private readonly LogReplay _replay = new(new GroupLog(GroupId.First));
    private readonly SegmentList _segments = new();
    private (long Number, uint Checksum) _lastBatch;
    private long _offset;

    /// <summary>The term, the vote, the snapshot and the last index.</summary>
    public LogSummary State => _replay.Log.Durable;

    /// <summary>The entries in index order. They may begin before the snapshot.</summary>
    public IReadOnlyList<LogEntry> Entries => _replay.Entries;

    /// <summary>Whether a segment has this format.</summary>
    public static bool IsSegment(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= sizeof(ulong) && BinaryPrimitives.ReadUInt64LittleEndian(bytes) == Magic;

    /// <summary>The node that the first sector of such a segment names. The header is not verified yet.</summary>
    public static NodeId NodeOf(ReadOnlySpan<byte> sector) => new(BinaryPrimitives.ReadInt32LittleEndian(sector[88..]));

    /// <summary>Replays the segments in order of their sequence numbers. A torn tail is left out.</summary>
    /// <exception cref="CorruptStorageException">A durable part is damaged or missing.</exception>
    /// <exception cref="ForeignStorageException">The log belongs to another node.</exception>
    public async Task ReadAsync(IDisk disk, IReadOnlyList<long> sequences)
    {
        foreach (var sequence in sequences)
        {
            var name = SegmentHeader.FileName(sequence);
            using var file = await disk.OpenAsync(name);
            if (file.Length > Array.MaxLength)
                throw new CorruptStorageException(name, 0, $"{file.Length} bytes are too many for a segment");
            var bytes = new byte[file.Length];
            if (await file.ReadAsync(0, bytes) != bytes.Length)
                throw new CorruptStorageException(name, 0, "the file ended early");
            var header = Decode(bytes, name, sequence, out var checksum);
            Begin(name, header);
            foreach (var batch in StoredBatch.ReadAll(bytes, header, checksum))
                Apply(name, batch);
            if (sequence == sequences[^1] && bytes.AsSpan((int)_offset).ContainsAnyExcept((byte)0)
                && TailRule.ReasonToRefuse(bytes, _offset, checksum, _lastBatch.Number + 1, _lastBatch.Checksum)
                    is { } damage)
                throw new CorruptStorageException(name, _offset, damage);
        }

        if (_replay.Gap() is { } gap)
            throw new CorruptStorageException(SegmentHeader.FileName(sequences[0]), 0, gap);
    }

    private SegmentHeader Decode(byte[] segment, string name, long sequence, out uint checksum)
    {
        if (segment.Length < SegmentHeader.SectorBytes || !IsSegment(segment))
            throw new CorruptStorageException(name, 0, "the file is not a log segment");
        checksum = (uint)Int32(8);
        if (checksum != Crc32C.Append(0, segment.AsSpan(12..SegmentHeader.SectorBytes)))
            throw new CorruptStorageException(name, 0, "the segment header's checksum is wrong");
        ForeignStorageException.ThrowIfUnknown(_versions, Int32(12), name);
        if (Int32(92) is < 1 or > StorageIdentity.MaxClusterIdBytes)
            throw new CorruptStorageException(name, 92, $"the cluster id has an invalid length of {Int32(92)} bytes");
        var owner = new StorageIdentity(Encoding.UTF8.GetString(segment, 96, Int32(92)), NodeOf(segment));
        if (owner.ClusterId != identity.ClusterId || owner.Node != identity.Node)
            throw new ForeignStorageException(name, $"belongs to {owner}, not to {identity}");
        if (Int64(16) != sequence || Int64(24) != segment.Length)
            throw new CorruptStorageException(
                name,
                16,
                $"the header says segment {Int64(16)} of {Int64(24)} bytes, not {sequence} of {segment.Length}");
        var state = new LogSummary(
            new(new(Int64(48)), new(Int32(56))), new(new(Int64(64)), new(Int64(72))), new(Int64(80)));
        return new SegmentHeader(sequence, segment.Length, Int64(32), (uint)Int32(40), [(GroupId.First, state)]);

        int Int32(int offset) => BinaryPrimitives.ReadInt32LittleEndian(segment.AsSpan(offset));
        long Int64(int offset) => BinaryPrimitives.ReadInt64LittleEndian(segment.AsSpan(offset));
    }

    private void Begin(string name, SegmentHeader header)
    {
        var before = SegmentHeader.FileName(header.Sequence - 1);
        if (_segments.Count == 0)
        {
            _lastBatch = (header.LastBatch, header.LastChecksum);
            _replay.Log.Recovered(header.Groups[0].State);
        }
        else if (header.Sequence != _segments.Newest + 1)
        {
            throw CorruptStorageException.Missing(
                before, $"the log has segments {_segments.Newest} and {header.Sequence}");
        }
        else if ((header.LastBatch, header.LastChecksum) != _lastBatch || header.Groups[0].State != State)
        {
            throw new CorruptStorageException(
                before,
                _offset,
                $"it ends with batch {_lastBatch.Number}, but {name} continues it after batch {header.LastBatch}");
        }

        _segments.Add(header.Sequence);
        _offset = SegmentHeader.SectorBytes;
    }

    private void Apply(string name, StoredBatch batch)
    {
        for (var records = batch.Records.Span; !records.IsEmpty;)
        {
            var kind = (StorageWriteKind)records[0];
            records = records[1..];
            var problem = RecordCodec.TryDecode(kind, ref records, out var write)
                ? _replay.Apply(write, _segments)
                : "the batch's checksum is right, but a record in it is invalid";
            if (problem is not null)
                throw new CorruptStorageException(name, _offset, problem);
        }

        (_lastBatch, _offset) = ((batch.Header.Number, batch.Checksum), batch.Header.End);
    }
}
