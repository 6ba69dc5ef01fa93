using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> with a node's fingerprint (8 bytes). A node needs it only if one of its groups may have
/// another <see cref="Configuration.Founding"/>.
/// </summary>
internal sealed class FingerprintFile
{
    /// <summary>The name of the file.</summary>
    public const string Name = "fingerprint";

    private static readonly SmallFile _file = new(Name, [.. "RKVFING1"u8], new FormatVersions(1, 1), sizeof(ulong));

    private readonly IDisk _disk;
    private Task _writing = Task.CompletedTask;

    private FingerprintFile(IDisk disk, ulong value)
    {
        _disk = disk;
        Value = value;
    }

    /// <summary>The durable fingerprint; 0 if the file is absent or damaged.</summary>
    public ulong Value { get; private set; }

    /// <summary>Reads the file, if it is among these names.</summary>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<FingerprintFile> OpenAsync(IDisk disk, IReadOnlyList<string> names)
    {
        var content = names.Contains(Name) ? await _file.ReadAsync(disk) : null;
        return new FingerprintFile(disk, content is null ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(content));
    }

    /// <summary>Stores a fingerprint, or deletes the file for 0. On a full disk, the old one stays.</summary>
    public Task StoreAsync(ulong value) => _writing = StoreAfterAsync(_writing, value);

    private async Task StoreAfterAsync(Task previous, ulong value)
    {
        await previous;
        if (value == Value)
            return;
        var content = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(content, value);
        if (value == 0)
            await _file.DiscardAsync(_disk);
        else if (!await _file.TryWriteAsync(_disk, content))
            return;
        Value = value;
    }
}
