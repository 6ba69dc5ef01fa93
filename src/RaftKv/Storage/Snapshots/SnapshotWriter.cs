using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Writes a snapshot to disk in chunks, under a temporary name. It keeps at most a megabyte in memory, whatever the
/// size of the snapshot.
/// </summary>
internal sealed class SnapshotWriter
{
    /// <summary>The CRC-32C of any bytes followed by their own CRC-32C.</summary>
    public const uint IntactChecksum = 0x48674BC7;

    private readonly IDisk _disk;
    private readonly IDiskFile _file;
    private readonly string _temporaryName;
    private readonly GroupId _group;
    private readonly int _chunkBytes;
    private readonly List<byte[]> _unflushed = [];

    // New arrays would live until their flush, which is long enough to reach the oldest generation of the heap.
    private readonly Stack<byte[]> _reusable = [];
    private byte[] _chunk = [];
    private int _filled;
    private long _chunks;
    private uint _checksum;
    private SnapshotHeader? _sealed;

    private SnapshotWriter(
        IDisk disk, IDiskFile file, string temporaryName, GroupId group, SnapshotId id, int chunkBytes,
        SnapshotFile? since) => (_disk, _file, _temporaryName, _group, Id, _chunkBytes, Base) =
        (disk, file, temporaryName, group, id, chunkBytes, since);

    /// <summary>The snapshot's id.</summary>
    public SnapshotId Id { get; }

    /// <summary>See <see cref="SnapshotFile.Base"/>.</summary>
    public SnapshotFile? Base { get; }

    /// <summary>The last four bytes of the stream. They are the content's checksum if the stream is whole.</summary>
    public uint ContentChecksum { get; private set; }

    /// <summary>The number of bytes written to the stream.</summary>
    public long Length => (_chunks * _chunkBytes) + _filled;

    /// <summary>The part of the stream that may not have taken its room on the disk yet.</summary>
    public long UnflushedBytes => ((long)_unflushed.Count * _chunkBytes) + _filled;

    /// <summary>Whether the stream ends with the correct checksum of its content.</summary>
    public bool IsIntact => Length >= SnapshotHeader.ChecksumBytes && _checksum == IntactChecksum;

    private int FlushedAtBytes { get; init; }

    /// <summary>Creates an empty snapshot file.</summary>
    public static async Task<SnapshotWriter> CreateAsync(
        IDisk disk, string temporaryName, GroupId group, SnapshotId id, int chunkBytes, SnapshotFile? since = null,
        Sizes? sizes = null) =>
        new(disk, await disk.OpenAsync(temporaryName), temporaryName, group, id, chunkBytes, since)
        {
            FlushedAtBytes = (sizes ?? Sizes.Default).UnflushedBytes,
        };

    /// <summary>Appends bytes to the stream.</summary>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        _checksum = Crc32C.Append(_checksum, bytes.Span);
        foreach (var last in bytes.Span[^Math.Min(bytes.Length, SnapshotHeader.ChecksumBytes)..])
            ContentChecksum = (ContentChecksum >> 8) | ((uint)last << 24);
        while (!bytes.IsEmpty)
        {
            var taken = Math.Min(_chunkBytes - _filled, bytes.Length);
            GrowChunk(_filled + taken + SnapshotHeader.ChecksumBytes);
            bytes[..taken].CopyTo(_chunk.AsMemory(_filled));
            bytes = bytes[taken..];
            _filled += taken;
            if (_filled == _chunkBytes)
                EndChunk();
            if ((long)_unflushed.Count * _chunkBytes >= FlushedAtBytes)
                await FlushAsync();
        }
    }

    /// <summary>Ends the content by appending its checksum.</summary>
    public ValueTask EndContentAsync()
    {
        var checksum = new byte[SnapshotHeader.ChecksumBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(checksum, _checksum);
        return WriteAsync(checksum);
    }

    /// <summary>Ends the stream and flushes it. After that, the file needs no further room.</summary>
    /// <param name="origin">See <see cref="SnapshotHeader.Origin"/>.</param>
    public async Task<SnapshotHeader> SealAsync(uint origin = 0)
    {
        var header = new SnapshotHeader(
            _group, Id, Length, _chunkBytes, Base?.Id.Index ?? LogIndex.Zero, ContentChecksum);
        header = header with { Origin = origin };
        if (_filled > 0)
            EndChunk();
        _file.Write(0, header.Encode());
        await FlushAsync();
        _sealed = header;
        return header;
    }

    /// <summary>Flushes the stream, gives the file its final name and makes that durable.</summary>
    public async Task<SnapshotFile> CompleteAsync(string name)
    {
        var header = _sealed ?? await SealAsync();
        await _disk.RenameAsync(_temporaryName, name);
        await _disk.FlushDirectoryAsync();
        return new SnapshotFile(_file, name, header) { Base = Base };
    }

    /// <summary>Deletes the unfinished file.</summary>
    public ValueTask DiscardAsync()
    {
        _file.Dispose();
        return _disk.DeleteAsync(_temporaryName);
    }

    private void EndChunk()
    {
        var data = _chunk.AsMemory(0, _filled + SnapshotHeader.ChecksumBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(
            data.Span[_filled..], SnapshotHeader.Checksum(_chunks, data.Span[.._filled]));
        _file.Write(SnapshotHeader.OffsetOf(_chunks, _chunkBytes), data);
        _unflushed.Add(_chunk);
        _chunk = [];
        _chunks++;
        _filled = 0;
    }

    private async ValueTask FlushAsync()
    {
        await _file.FlushAsync();
        _unflushed.ForEach(_reusable.Push);
        _unflushed.Clear();
    }

    /// <summary>
    /// Makes room in the chunk. The first one grows as needed, because a small store fills only part of it.
    /// </summary>
    private void GrowChunk(int bytes)
    {
        if (bytes <= _chunk.Length)
            return;
        var whole = _chunkBytes + SnapshotHeader.ChecksumBytes;
        if (_chunks == 0)
            Array.Resize(ref _chunk, (int)Math.Min(whole, Math.Max(bytes, 2L * _chunk.Length)));
        else
            _chunk = _reusable.TryPop(out var flushed) ? flushed : new byte[whole];
    }
}
