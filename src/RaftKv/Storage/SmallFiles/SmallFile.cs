using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A file with a few bytes that is replaced as a whole: magic (8 bytes), checksum of the rest (4), format version (4),
/// content. Magic, checksum and version have the same place in every version.
/// </summary>
/// <param name="name">The name of the file.</param>
/// <param name="magic">Its first 8 bytes.</param>
/// <param name="versions">The versions of its content.</param>
/// <param name="contentBytes">The length of its content.</param>
internal sealed class SmallFile(string name, byte[] magic, FormatVersions versions, int contentBytes)
{
    private const int ChecksumOffset = 8;
    private const int VersionOffset = 12;
    private const int HeaderBytes = 16;
    private const int MostBytes = 4096;

    /// <summary>Reads the content; <see langword="null"/> if the file is absent or damaged.</summary>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public async Task<byte[]?> ReadAsync(IDisk disk)
    {
        if (!(await disk.ListAsync()).Contains(name))
            return null;
        using var file = await disk.OpenAsync(name);
        var bytes = new byte[Math.Min(file.Length, MostBytes)];
        var read = await file.ReadAsync(0, bytes);
        if (read < HeaderBytes + contentBytes || !bytes.AsSpan().StartsWith(magic))
            return null;
        var checksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(ChecksumOffset));
        if (checksum != Crc32C.Append(0, bytes.AsSpan(VersionOffset..read)))
            return null;
        var version = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(VersionOffset));
        ForeignStorageException.ThrowIfUnknown(versions, version, name);
        return bytes[HeaderBytes..read];
    }

    /// <summary>Creates or replaces the file, atomically and durably.</summary>
    public async Task WriteAsync(IDisk disk, byte[] content)
    {
        var bytes = new byte[HeaderBytes + contentBytes];
        magic.CopyTo(bytes, 0);
        content.CopyTo(bytes, HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(VersionOffset), versions.Newest);
        var checksum = Crc32C.Append(0, bytes.AsSpan(VersionOffset));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(ChecksumOffset), checksum);
        using (var file = await disk.OpenAsync(name + TemporaryFiles.Suffix))
        {
            file.SetLength(bytes.Length);
            file.Write(0, bytes);
            await file.FlushAsync();
        }

        await disk.RenameAsync(name + TemporaryFiles.Suffix, name);
        await disk.FlushDirectoryAsync();
    }

    /// <summary>Like <see cref="WriteAsync"/>, but returns false if the disk is full.</summary>
    public async Task<bool> TryWriteAsync(IDisk disk, byte[] content)
    {
        try
        {
            await WriteAsync(disk, content);
            return true;
        }
        catch (IOException failure) when (DiskFullException.IsCauseOf(failure))
        {
            await DiscardUnfinishedAsync(disk);
            return false;
        }
    }

    /// <summary>Deletes the file durably.</summary>
    public async Task DiscardAsync(IDisk disk)
    {
        await disk.DeleteAsync(name);
        await disk.FlushDirectoryAsync();
    }

    /// <summary>Deletes what a write has left on a full disk.</summary>
    private async Task DiscardUnfinishedAsync(IDisk disk)
    {
        try
        {
            await disk.DeleteAsync(name + TemporaryFiles.Suffix);
        }
        catch (IOException failure) when (DiskFullException.IsCauseOf(failure))
        {
            // Some file systems need room for a deletion, too. The next start deletes the file.
        }
    }
}
