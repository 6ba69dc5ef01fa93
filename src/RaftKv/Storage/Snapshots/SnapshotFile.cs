using System.Buffers.Binary;
using System.Runtime.ExceptionServices;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A durable snapshot, open for reading. It returns verified data only. The file contains a whole state, or what has
/// changed since another snapshot, its <see cref="Base"/>.
/// </summary>
internal sealed class SnapshotFile(IDiskFile file, string name, SnapshotHeader header) : IDisposable
{
    /// <summary>The disk reads so many chunks ahead of a restore, so that neither waits for the other.</summary>
    private const int ChunksAhead = 4;

    /// <summary>The group whose snapshot it is.</summary>
    public GroupId Group => header.Group;

    /// <summary>The snapshot's id.</summary>
    public SnapshotId Id => header.Id;

    /// <summary>The name of the file.</summary>
    public string Name => name;

    /// <summary>The length of the stream, which is the content and its checksum.</summary>
    public long StreamBytes => header.StreamBytes;

    /// <summary>See <see cref="SnapshotHeader"/>.</summary>
    public SnapshotHeader Header => header;

    /// <summary>Whether the file contains the whole state.</summary>
    public bool IsFull => header.Base == LogIndex.Zero;

    /// <summary>The snapshot to which the changes in this file belong.</summary>
    public SnapshotFile? Base { get; set; }

    /// <summary>Whether the file is only a part of a received chain, which goes if the rest never arrives.</summary>
    public bool IsProvisional { get; set; }

    /// <summary>Whether <see cref="SnapshotStore"/> must keep the file.</summary>
    public bool IsNeeded { get; set; }

    /// <summary>The file must stay while this is above 0, see <see cref="SnapshotLoan"/>.</summary>
    public int Borrowers { get; set; }

    /// <summary>
    /// Opens the snapshot at an index and verifies its header. If there are two files, it chooses the whole state.
    /// </summary>
    /// <param name="disk">The directory.</param>
    /// <param name="group">The group.</param>
    /// <param name="index">The index.</param>
    /// <param name="names">The names of the files in the directory, in ordinal order.</param>
    /// <returns>The snapshot; <see langword="null"/> if there is none.</returns>
    public static async Task<SnapshotFile?> OpenAsync(
        IDisk disk, GroupId group, LogIndex index, IEnumerable<string> names)
    {
        foreach (var name in names)
        {
            if (SnapshotHeader.TryParseName(name, out var owner, out var id) && (owner, id.Index) == (group, index))
                return await OpenAsync(disk, name, group, id);
        }

        return null;
    }

    /// <summary>Opens a file of a node, and verifies that its header has the snapshot that its name promises.</summary>
    public static async Task<SnapshotFile> OpenAsync(IDisk disk, string name, GroupId group, SnapshotId id)
    {
        var snapshot = await OpenAsync(disk, name);
        if (snapshot.Group == group && snapshot.Id == id)
            return snapshot;
        snapshot.Dispose();
        throw new CorruptStorageException(name, 0, $"the header says snapshot {snapshot.Id} of {snapshot.Group}");
    }

    /// <summary>Opens any snapshot file, such as a backup, and verifies its header.</summary>
    public static async Task<SnapshotFile> OpenAsync(IDisk disk, string name)
    {
        var file = await disk.OpenAsync(name);
        try
        {
            var bytes = new byte[SnapshotHeader.Bytes];
            var read = await file.ReadAsync(0, bytes);
            var header = SnapshotHeader.Decode(bytes.AsSpan(0, read), name);
            return header.FileBytes == file.Length
                ? new SnapshotFile(file, name, header)
                : throw new CorruptStorageException(name, file.Length, $"{header.FileBytes} bytes were expected");
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Reads the stream from <paramref name="offset"/> to the end of the chunk there. Returns nothing at the end of the
    /// stream.
    /// </summary>
    /// <param name="offset">The offset.</param>
    /// <param name="buffer">Room for a chunk and its checksum; <see langword="null"/>: a new array.</param>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(long offset, byte[]? buffer = null)
    {
        if (offset >= StreamBytes)
            return default;
        var (chunk, skipped) = Math.DivRem(offset, header.ChunkBytes);
        var bytes = (int)Math.Min(header.ChunkBytes, StreamBytes - (offset - skipped));
        var place = SnapshotHeader.OffsetOf(chunk, header.ChunkBytes);
        var storedBytes = bytes + SnapshotHeader.ChecksumBytes;
        var data = buffer ?? new byte[storedBytes];
        if (await file.ReadAsync(place, data.AsMemory(0, storedBytes)) != storedBytes)
            throw new CorruptStorageException(Name, place, "the file ended early");
        if (BinaryPrimitives.ReadUInt32LittleEndian(data.AsSpan(bytes))
            != SnapshotHeader.Checksum(chunk, data.AsSpan(0, bytes)))
            throw new CorruptStorageException(
                Name, place, $"the checksum of chunk {chunk} is wrong");
        if (!header.AgreesWith(offset - skipped, data.AsSpan(0, bytes)))
            throw new CorruptStorageException(Name, place, "the content belongs to another snapshot than the header");
        return data.AsMemory((int)skipped..bytes);
    }

    /// <summary>Passes the content to a state machine, chunk by chunk.</summary>
    /// <remarks>
    /// The checksum of a chunk also fits in the same place of another snapshot, where a disk may have put it. Only the
    /// checksum of the whole content shows that, so it is verified even if the state machine gives up earlier.
    /// </remarks>
    /// <param name="restore">The state machine.</param>
    /// <param name="reached">Gets the offset of each chunk.</param>
    /// <exception cref="InvalidDataException">The state machine cannot read the content.</exception>
    public async ValueTask ReadContentAsync(ISnapshotRestore restore, Action<long>? reached = null)
    {
        var contentBytes = StreamBytes - SnapshotHeader.ChecksumBytes;
        ExceptionDispatchInfo? unreadable = null;
        uint checksum = 0;
        var offset = 0L;
        foreach (var read in ReadAhead())
        {
            reached?.Invoke(offset);
            var data = await read;
            if (restore is IPausingRestore pausing)
                await pausing.WaitAsync();
            checksum = Crc32C.Append(checksum, data.Span);
            try
            {
                if (unreadable is null && offset < contentBytes)
                    restore.Read(data.Span[..(int)Math.Min(data.Length, contentBytes - offset)]);
            }
            catch (InvalidDataException problem)
            {
                unreadable = ExceptionDispatchInfo.Capture(problem);
            }

            offset += data.Length;
        }

        if (checksum != SnapshotWriter.IntactChecksum)
            throw new CorruptStorageException(Name, 0, "the checksum of the whole content is wrong");
        unreadable?.Throw();
    }

    /// <summary>Lets a state read its values from the file; <see langword="null"/> if the disk cannot.</summary>
    public SnapshotLoan? Lend() => file.OpenDirect() is { } direct ? new SnapshotLoan(this, direct) : null;

    /// <inheritdoc/>
    public void Dispose() => file.Dispose();

    /// <summary>The reads of all chunks. Each result is valid until the caller asks for the next one.</summary>
    private IEnumerable<Task<ReadOnlyMemory<byte>>> ReadAhead()
    {
        var reads = new Queue<Task<ReadOnlyMemory<byte>>>();
        var buffers = new byte[]?[ChunksAhead];
        var bufferBytes = Math.Min(header.ChunkBytes, StreamBytes) + SnapshotHeader.ChecksumBytes;
        for (var chunk = 0L; chunk * header.ChunkBytes < StreamBytes; chunk++)
        {
            var buffer = buffers[chunk % ChunksAhead] ??= new byte[bufferBytes];
            reads.Enqueue(ReadAsync(chunk * header.ChunkBytes, buffer).AsTask());
            if (reads.Count == ChunksAhead)
                yield return reads.Dequeue();
        }

        foreach (var read in reads)
            yield return read;
    }
}
