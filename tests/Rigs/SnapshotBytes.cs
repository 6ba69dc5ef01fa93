using System.Buffers;
using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Rigs;

/// <summary>A state machine whose state is a byte array.</summary>
internal sealed class SnapshotBytes(byte[] content, int pieceBytes = 300) : ISnapshotCut, ISnapshotRestore
{
    private readonly ArrayBufferWriter<byte> _read = new();
    private int _written;

    public SnapshotBytes()
        : this([])
    {
    }

    /// <summary>The complete content.</summary>
    public byte[]? Restored { get; private set; }

    /// <summary>Whether content with a zero cannot be read.</summary>
    public bool RefusesZeros { get; init; }

    /// <summary>The bytes that are sent: the content and its checksum.</summary>
    public static byte[] Stream(byte[] content)
    {
        var checksum = new byte[SnapshotHeader.ChecksumBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Append(0, content));
        return [.. content, .. checksum];
    }

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        var bytes = Math.Min(pieceBytes, content.Length - _written);
        writer.Write(content.AsSpan(_written, bytes));
        _written += bytes;
        return _written < content.Length;
    }

    public void Read(ReadOnlySpan<byte> bytes)
    {
        if (RefusesZeros && bytes.Contains((byte)0))
            throw new InvalidDataException("The content has a zero.");
        _read.Write(bytes);
    }

    /// <summary>For this state machine, changes are the whole new content.</summary>
    public void BeginChanges() => _read.Clear();

    public void Complete() => Restored = _read.WrittenSpan.ToArray();

    public void Dispose()
    {
    }
}

internal static class PersisterExtensions
{
    public static ValueTask<long?> SaveSnapshotAsync(
        this Persister persister, SnapshotId id, byte[] content, bool isChanges = false) =>
        persister.SaveSnapshotAsync(id, new SnapshotBytes(content), () => Task.CompletedTask, isChanges);

    public static async ValueTask<byte[]> LoadSnapshotAsync(this Persister persister, SnapshotId id)
    {
        var restore = new SnapshotBytes();
        await persister.RestoreSnapshotAsync(id, restore);
        return restore.Restored!;
    }

    /// <summary>The content that storage recovered at its start.</summary>
    public static async ValueTask<byte[]> LoadSnapshotAsync(this Recovered recovered) =>
        recovered.State.Snapshot == SnapshotId.None
            ? []
            : await recovered.Persister.LoadSnapshotAsync(recovered.State.Snapshot);
}
