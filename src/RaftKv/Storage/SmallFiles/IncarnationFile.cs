using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> that says to which incarnation of its cluster a directory belongs. Each field has 8
/// bytes.
/// </summary>
/// <param name="Founding">
/// The <see cref="Configuration.Founding"/> for which the file holds. A recovery changes it, and so ends the
/// incarnation.
/// </param>
/// <param name="Incarnation">The id of the incarnation; 0 until the node knows it.</param>
/// <param name="Origin">The last index of the first group's log before its first election.</param>
internal readonly record struct IncarnationFile(ulong Founding, ulong Incarnation, LogIndex Origin)
{
    /// <summary>The name of the file.</summary>
    public const string Name = "life";

    private const int ContentBytes = 24;

    private static readonly SmallFile _file = new(Name, [.. "RKVLIFE1"u8], new FormatVersions(1, 1), ContentBytes);

    /// <summary>Whether the first group was deleted. A new one has no origin, so it proposes no other id.</summary>
    public bool HasOutlivedFirstGroup => Founding != 0 && Origin == LogIndex.Zero;

    /// <summary>The content for a node whose first group is deleted.</summary>
    public static IncarnationFile WithoutFirstGroup(ulong founding, ulong id) => new(founding, id, LogIndex.Zero);

    /// <summary>Reads the file. All fields are 0 if it is absent or damaged.</summary>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<IncarnationFile> ReadAsync(IDisk disk)
    {
        if (await _file.ReadAsync(disk) is not { } content)
            return default;
        return new IncarnationFile(
            BinaryPrimitives.ReadUInt64LittleEndian(content),
            BinaryPrimitives.ReadUInt64LittleEndian(content.AsSpan(8)),
            new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(16))));
    }

    /// <summary>The id of the incarnation of a node with this fingerprint; 0 if the file does not say it.</summary>
    public ulong IncarnationOf(ulong founding) => founding == Founding ? Incarnation : 0;

    /// <summary>Creates or replaces the file, atomically and durably.</summary>
    public Task WriteAsync(IDisk disk)
    {
        var content = new byte[ContentBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(content, Founding);
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(8), Incarnation);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(16), Origin.Value);
        return _file.WriteAsync(disk, content);
    }
}
