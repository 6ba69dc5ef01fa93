using System.Buffers;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A temporary file with consecutive entries, in records of the <see cref="RecordCodec"/>. No start reads it, so the
/// places and checksums of its records are in memory only.
/// </summary>
internal sealed class SpillFile(IDiskFile file, string name) : IDisposable
{
    /// <summary>The end of the name of each such file. Other temporary files count from 1.</summary>
    public const string Suffix = ".0" + TemporaryFiles.Suffix;

    /// <summary>Keeps the buffers off the heap for large objects.</summary>
    private const int ChunkBytes = 64 << 10;

    private readonly List<Record> _records = [];
    private readonly List<BatchBuffer> _unflushed = [];

    public string Name => name;

    public long Bytes { get; private set; }

    public long UnflushedBytes { get; private set; }

    /// <summary>The last entry. A file gets its first record when it is created.</summary>
    public LogIndex LastIndex => _records[^1].LastIndex;

    /// <summary>Names a file like an unfinished snapshot, so that a start deletes it.</summary>
    public static string NameFor(GroupId group, in LogEntry first) =>
        SnapshotHeader.FileName(group, new SnapshotId(first.Index, first.Term)) + Suffix;

    /// <summary>Adds a record. Do not read it before <see cref="FlushAsync"/> has succeeded.</summary>
    public void Append(ReadOnlyMemory<LogEntry> entries)
    {
        var buffer = new BatchBuffer(ChunkBytes);
        RecordCodec.Encode(default, new StorageWrite(0, StorageWriteKind.Append) { Entries = entries }, buffer);
        var offset = Bytes;
        var checksum = 0u;
        for (var chunk = 0; chunk < buffer.Chunks; chunk++)
        {
            checksum = Crc32C.Append(checksum, buffer[chunk].Span);
            file.Write(Bytes, buffer[chunk]);
            Bytes += buffer[chunk].Length;
        }

        _records.Add(new Record(entries.Span[^1].Index, offset, (int)buffer.WrittenCount, checksum));
        _unflushed.Add(buffer);
        UnflushedBytes += buffer.WrittenCount;
    }

    /// <summary>Reports a failed write, and frees the buffers.</summary>
    public async ValueTask FlushAsync()
    {
        if (_unflushed.Count == 0)
            return;
        await file.FlushAsync();
        _unflushed.ForEach(buffer => buffer.Clear());
        _unflushed.Clear();
        UnflushedBytes = 0;
    }

    /// <summary>Reads an entry of this file, and those after it in its record.</summary>
    /// <exception cref="CorruptStorageException">The disk returns other bytes than were written.</exception>
    public async ValueTask<ReadOnlyMemory<LogEntry>> ReadAsync(LogIndex from)
    {
        var record = _records.Find(each => each.LastIndex >= from);
        using var rented = MemoryPool<byte>.Shared.Rent(record.Bytes);
        var read = await file.ReadAsync(record.Offset, rented.Memory[..record.Bytes]);
        ReadOnlySpan<byte> bytes = rented.Memory.Span[..read];
        if (Crc32C.Append(0, bytes) != record.Checksum || !RecordCodec.TryDecode(ref bytes, out _, out var write))
            throw new CorruptStorageException(name, record.Offset, "the checksum of spilled entries is wrong");
        return write.Entries[(int)(from - write.Entries.Span[0].Index)..];
    }

    public void Dispose() => file.Dispose();

    private readonly record struct Record(LogIndex LastIndex, long Offset, int Bytes, uint Checksum);
}
