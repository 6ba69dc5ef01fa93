using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>
/// An open backup. That of a single group is a snapshot file. That of a sharded store has a header: magic (8 bytes),
/// checksum of the rest (4), format version (4), version of the map (8), number of shards (4). A snapshot file for each
/// shard follows, in order.
/// </summary>
internal sealed class BackupFile(IDiskFile file) : IDisposable
{
    /// <summary>The length of the header of a sharded store's backup.</summary>
    public const int HeaderBytes = 28;

    private static readonly FormatVersions _versions = new(1, 1);
    private readonly List<SnapshotFile> _parts = [];

    /// <summary>The number of shards; 0: the backup has a single group.</summary>
    public int Shards { get; private set; }

    /// <summary>The version of the map at the time of the backup.</summary>
    public long MapVersion { get; private set; }

    /// <summary>The snapshots, with the number of the shard of each; 0 for a single group.</summary>
    public IEnumerable<(int Shard, SnapshotFile Snapshot)> Parts =>
        _parts.Select((part, index) => (Shards > 0 ? index + 1 : 0, part));

    private static ReadOnlySpan<byte> Magic => "RKVSHRD1"u8;

    /// <summary>Encodes the header of a sharded store's backup.</summary>
    public static byte[] EncodeHeader(long mapVersion, int shards)
    {
        var bytes = new byte[HeaderBytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), _versions.Newest);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), mapVersion);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(24), shards);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.Append(0, bytes.AsSpan(12)));
        return bytes;
    }

    /// <summary>Opens a backup and verifies its headers and its length.</summary>
    /// <exception cref="IOException">The file cannot be read, is damaged or has an unknown version.</exception>
    public static async Task<BackupFile> OpenAsync(IDisk disk, string name)
    {
        var backup = new BackupFile(await disk.OpenAsync(name));
        try
        {
            await backup.FindPartsAsync(name);
            return backup;
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => file.Dispose();

    private async Task FindPartsAsync(string name)
    {
        var bytes = new byte[SnapshotHeader.Bytes];
        var read = await file.ReadAsync(0, bytes);
        long offset = ReadHeader(bytes.AsSpan(0, read), name);
        do
        {
            var shard = _parts.Count + 1;
            var partName = Shards > 0 ? $"shard {shard} in {name}" : name;
            read = await file.ReadAsync(offset, bytes);
            var header = SnapshotHeader.Decode(bytes.AsSpan(0, read), partName);
            if (Shards > 0 && header.Group != ShardMap.GroupOf(GroupId.First, shard))
                throw new CorruptStorageException(partName, 0, $"the header says {header.Group}");
            _parts.Add(new SnapshotFile(new Section(file, offset), partName, header));
            offset += header.FileBytes;
        }
        while (_parts.Count < Shards && offset <= file.Length);
        if (offset != file.Length)
            throw new CorruptStorageException(name, file.Length, $"{offset} bytes were expected");
    }

    /// <returns>The length of the header; 0 if the file has a single group.</returns>
    private int ReadHeader(ReadOnlySpan<byte> bytes, string name)
    {
        if (bytes.Length < HeaderBytes || !bytes.StartsWith(Magic))
            return 0;
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != Crc32C.Append(0, bytes[12..HeaderBytes]))
            throw new CorruptStorageException(name, 0, "the header's checksum is wrong");
        ForeignStorageException.ThrowIfUnknown(_versions, BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]), name);
        MapVersion = BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]);
        Shards = BinaryPrimitives.ReadInt32LittleEndian(bytes[24..]);
        return Shards is > 0 and <= ShardMap.MaxShards && MapVersion > 0
            ? HeaderBytes
            : throw new CorruptStorageException(name, 16, $"the header says {Shards} shards in map {MapVersion}");
    }

    /// <summary>The rest of a file from an offset on, for reading.</summary>
    private sealed class Section(IDiskFile whole, long start) : IDiskFile
    {
        public long Length => whole.Length - start;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination) =>
            whole.ReadAsync(start + offset, destination);

        public void Write(long offset, ReadOnlyMemory<byte> data) => throw new NotSupportedException();

        public void SetLength(long length) => throw new NotSupportedException();

        public ValueTask FlushAsync() => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
