using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The file that says how the groups in a directory form a store: magic (8 bytes), checksum of the rest (4), format
/// version (4), number of shards (4; 0: none). Magic, checksum and version have the same place in every version.
/// </summary>
internal static class LayoutFile
{
    /// <summary>The name of the file.</summary>
    public const string Name = "layout";

    private const int Bytes = 20;
    private const int MostBytes = 4096;
    private static readonly FormatVersions _versions = new(1, 1);

    private static ReadOnlySpan<byte> Magic => "RKVLAYT1"u8;

    /// <summary>Reads the number of shards; <see langword="null"/> if the file is absent or damaged.</summary>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<int?> ReadAsync(IDisk disk)
    {
        if (!(await disk.ListAsync()).Contains(Name))
            return null;
        using var file = await disk.OpenAsync(Name);
        var bytes = new byte[MostBytes];
        var read = await file.ReadAsync(0, bytes);
        if (read < Bytes || !bytes.AsSpan().StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8)) != Crc32C.Append(0, bytes.AsSpan(12..read)))
            return null;
        ForeignStorageException.ThrowIfUnknown(
            _versions, BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(12)), Name);
        return BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(16));
    }

    /// <summary>Creates or replaces the file, atomically and durably.</summary>
    public static async Task WriteAsync(IDisk disk, int shards)
    {
        var bytes = new byte[Bytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), _versions.Newest);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(16), shards);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.Append(0, bytes.AsSpan(12)));
        using (var file = await disk.OpenAsync(Name + TemporaryFiles.Suffix))
        {
            file.SetLength(Bytes);
            file.Write(0, bytes);
            await file.FlushAsync();
        }

        await disk.RenameAsync(Name + TemporaryFiles.Suffix, Name);
        await disk.FlushDirectoryAsync();
    }
}
