using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> that says under which .NET a user's code has run the commands in the log.
/// </summary>
/// <param name="Major">The major version of .NET (4 bytes).</param>
/// <param name="SavedEntries">
/// The sum of the groups' last indexes at a stop whose snapshots had all commands that had run here (8 bytes); 0: there
/// was none. It holds until the log grows, so releases that ignore the file may run in between.
/// </param>
internal readonly record struct RuntimeFile(int Major, long SavedEntries)
{
    /// <summary>The name of the file.</summary>
    public const string Name = "runtime-version";

    private const int ContentBytes = 12;

    private static readonly SmallFile _file = new(Name, [.. "RKVRUNT1"u8], new FormatVersions(1, 1), ContentBytes);

    /// <returns><see langword="null"/> if the file is absent or damaged.</returns>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<RuntimeFile?> ReadAsync(IDisk disk) => await _file.ReadAsync(disk) is { } content
        ? new RuntimeFile(
            BinaryPrimitives.ReadInt32LittleEndian(content), BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(4)))
        : null;

    /// <summary>Creates or replaces the file, atomically and durably.</summary>
    public Task WriteAsync(IDisk disk) => _file.WriteAsync(disk, Encode());

    /// <inheritdoc cref="WriteAsync"/>
    /// <returns>False if the disk is full.</returns>
    public Task<bool> TryWriteAsync(IDisk disk) => _file.TryWriteAsync(disk, Encode());

    private byte[] Encode()
    {
        var content = new byte[ContentBytes];
        BinaryPrimitives.WriteInt32LittleEndian(content, Major);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(4), SavedEntries);
        return content;
    }
}
