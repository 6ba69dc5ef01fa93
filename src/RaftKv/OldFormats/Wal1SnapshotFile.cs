using System.Buffers.Binary;
using System.Globalization;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The snapshot files beside a log in the format RFKVWAL1. They have today's magic and chunks, but version 2, and no
/// group, base or checksum of the content in the header. Their names have no group, which tells them from today's
/// files.
/// </summary>
internal static class Wal1SnapshotFile
{
    private const int Version = 2;

    /// <summary>Whether this is the name of such a file.</summary>
    public static bool IsName(string name) =>
        name.StartsWith(SnapshotHeader.Prefix, StringComparison.Ordinal)
        && SnapshotHeader.TryParseName(name.Insert(SnapshotHeader.Prefix.Length, "0000000000-"), out _, out var id)
        && name == NameOf(id);

    /// <summary>Verifies a snapshot and makes a durable copy of it in today's format.</summary>
    /// <exception cref="CorruptStorageException">The snapshot is damaged or missing.</exception>
    public static async Task CopyAsync(IDisk disk, SnapshotId id, int chunkBytes)
    {
        var name = NameOf(id);
        if (!(await disk.ListAsync()).Contains(name))
            throw CorruptStorageException.Missing(name, "the log refers to this snapshot");
        using var file = await disk.OpenAsync(name);
        var head = new byte[SnapshotHeader.Bytes];
        var read = await file.ReadAsync(0, head);
        var old = new SnapshotFile(file, name, Decode(head.AsSpan(0, read), name, id, file.Length));

        var newName = SnapshotHeader.FileName(GroupId.First, id);
        var writer = await SnapshotWriter.CreateAsync(
            disk, newName + TemporaryFiles.Suffix, GroupId.First, id, chunkBytes);
        while (writer.Length < old.StreamBytes)
            await writer.WriteAsync(await old.ReadAsync(writer.Length));
        if (!writer.IsIntact)
            throw new CorruptStorageException(name, 0, "the checksum of the content is wrong");
        (await writer.CompleteAsync(newName)).Dispose();
    }

    private static string NameOf(SnapshotId id) => string.Create(
        CultureInfo.InvariantCulture, $"{SnapshotHeader.Prefix}{id.Index.Value:D19}-{id.Term.Value:D19}");

    private static SnapshotHeader Decode(ReadOnlySpan<byte> bytes, string name, SnapshotId id, long fileBytes)
    {
        if (!SnapshotHeader.IsHeader(bytes))
            throw new CorruptStorageException(name, 0, "the file is not a snapshot");
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) != Crc32C.Append(0, bytes[..60]))
            throw new CorruptStorageException(name, 0, "the snapshot header's checksum is wrong");
        ForeignStorageException.ThrowIfUnknown(
            new(Version, Version), BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]), name);
        var header = new SnapshotHeader(
            GroupId.First,
            new SnapshotId(
                new(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..])),
                new(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]))),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            LogIndex.Zero,
            0);
        if (header.Id != id || header.ChunkBytes is < 1 or > StorageOptions.MaxSnapshotChunkBytes)
            throw new CorruptStorageException(
                name, 0, $"the header says snapshot {header.Id} in chunks of {header.ChunkBytes} bytes");
        return header.FileBytes == fileBytes
            ? header
            : throw new CorruptStorageException(name, fileBytes, $"{header.FileBytes} bytes were expected");
    }
}
