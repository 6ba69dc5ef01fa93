using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> that says how the groups in a directory form a store: the number of shards (4 bytes; 0:
/// none).
/// </summary>
internal static class LayoutFile
{
    /// <summary>The name of the file.</summary>
    public const string Name = "layout";

    private static readonly SmallFile _file = new(Name, [.. "RKVLAYT1"u8], new FormatVersions(1, 1), sizeof(int));

    /// <summary>Reads the number of shards; <see langword="null"/> if the file is absent or damaged.</summary>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<int?> ReadAsync(IDisk disk) =>
        await _file.ReadAsync(disk) is { } content ? BinaryPrimitives.ReadInt32LittleEndian(content) : null;

    /// <summary>Creates or replaces the file, atomically and durably.</summary>
    public static Task WriteAsync(IDisk disk, int shards)
    {
        var content = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(content, shards);
        return _file.WriteAsync(disk, content);
    }
}
