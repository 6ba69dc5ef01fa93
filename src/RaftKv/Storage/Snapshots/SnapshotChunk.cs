using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>A verified piece of a stored snapshot.</summary>
/// <param name="Snapshot">The snapshot's id.</param>
/// <param name="Offset">The offset of the piece in bytes.</param>
/// <param name="TotalBytes">The snapshot's length in bytes.</param>
/// <param name="Data">The piece.</param>
internal readonly record struct SnapshotChunk(
    SnapshotId Snapshot, long Offset, long TotalBytes, ReadOnlyMemory<byte> Data);

/// <summary>The result of storing a received piece.</summary>
/// <param name="NextOffset">The offset of the next missing byte.</param>
/// <param name="Complete">Whether the whole snapshot is verified and durable.</param>
internal readonly record struct SnapshotReceipt(long NextOffset, bool Complete);
