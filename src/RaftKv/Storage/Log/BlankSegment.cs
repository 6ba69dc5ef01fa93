using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A file of zeros that will become a segment. It is prepared in advance, because callers would otherwise wait while a
/// flush fills 16 MiB.
/// </summary>
internal sealed class BlankSegment
{
    /// <summary>The beginning of the temporary names.</summary>
    public const string Prefix = "blank";

    private readonly IDisk _disk;
    private readonly IDiskFile _file;
    private readonly string _temporaryName;

    private BlankSegment(IDisk disk, IDiskFile file, string temporaryName) =>
        (_disk, _file, _temporaryName) = (disk, file, temporaryName);

    /// <summary>The length in bytes.</summary>
    public long Length => _file.Length;

    /// <summary>Creates a blank segment under a temporary name. Its zeros are durable.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="temporaryName">The name.</param>
    /// <param name="length">The length in bytes.</param>
    /// <param name="unflushedBytes">The most bytes between two flushes.</param>
    /// <param name="grown">Gets the length of the file after each write.</param>
    public static async Task<BlankSegment> CreateAsync(
        IDisk disk, string temporaryName, long length, int unflushedBytes, Action<long>? grown = null)
    {
        var file = await disk.OpenAsync(temporaryName);
        try
        {
            while (file.Length < length)
            {
                file.SetLength(Math.Min(length, file.Length + unflushedBytes));
                grown?.Invoke(file.Length);
                await file.FlushAsync();
            }
        }
        catch (IOException)
        {
            file.Dispose();
            throw;
        }

        return new BlankSegment(disk, file, temporaryName);
    }

    /// <summary>Writes the header and renames the file, both durably.</summary>
    public async Task<SegmentWriter> BeginAsync(SegmentHeader header, StorageIdentity identity)
    {
        _file.Write(0, header.Encode(identity, out var checksum));
        await _file.FlushAsync();
        await _disk.RenameAsync(_temporaryName, SegmentHeader.FileName(header.Sequence));
        await _disk.FlushDirectoryAsync();
        return new SegmentWriter(_file, header.Length, checksum, header.Bytes);
    }
}
