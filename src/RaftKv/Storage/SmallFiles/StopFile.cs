using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> that says how far the log was durable at the last orderly stop. Without it, zeros at the
/// end of the log look like space that was never used.
/// </summary>
/// <remarks>
/// The file never becomes wrong, so no start deletes it, and releases that ignore it may run in between. A segment only
/// grows, and a repair or a salvage begins a segment with another header.
/// </remarks>
/// <param name="Segment">The checksum of the last segment's header (4 bytes).</param>
/// <param name="LastBatch">The number of its last durable batch (8 bytes).</param>
internal readonly record struct StopFile(uint Segment, long LastBatch)
{
    /// <summary>The name of the file.</summary>
    public const string Name = "stopped";

    private const int ContentBytes = 12;

    private static readonly SmallFile _file = new(Name, [.. "RKVSTOP1"u8], new FormatVersions(1, 1), ContentBytes);

    /// <summary>Reads the file. If it is absent or damaged, the result demands nothing.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="names">The names in it.</param>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<StopFile> ReadAsync(IDisk disk, IReadOnlyList<string> names)
    {
        if (!names.Contains(Name) || await _file.ReadAsync(disk) is not { } content)
            return default;
        return new StopFile(
            BinaryPrimitives.ReadUInt32LittleEndian(content),
            BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(4)));
    }

    /// <summary>Whether the segment with this checksum had batches at the stop.</summary>
    public bool HasUsed(uint segment) => segment == Segment && LastBatch > 0;

    /// <summary>Why a segment must not end with this batch; <see langword="null"/> if it may.</summary>
    public string? ReasonToRefuse(uint segment, long lastBatch) => segment == Segment && lastBatch < LastBatch
        ? $"the log ends with batch {lastBatch}, but it had batch {LastBatch} when the node was stopped"
        : null;

    /// <summary>Creates or replaces the file, atomically and durably.</summary>
    public Task WriteAsync(IDisk disk)
    {
        var content = new byte[ContentBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(content, Segment);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(4), LastBatch);
        return _file.WriteAsync(disk, content);
    }
}
