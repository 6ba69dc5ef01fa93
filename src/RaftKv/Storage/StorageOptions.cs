using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>Sizes of files and pieces in the storage.</summary>
public sealed record StorageOptions
{
    /// <summary>
    /// The size of a log segment in bytes, at least 4,096. A new segment is filled with zeros. A batch that does not
    /// fit gets a segment of its own size. On a disk that is nearly full, segments are shorter.
    /// </summary>
    public int SegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// The size of the chunks in which a snapshot is written, checksummed, read and sent, in bytes: 64 to 1,048,576.
    /// Only a few chunks are in memory at a time, whatever the size of the snapshot.
    /// </summary>
    public int SnapshotChunkBytes { get; init; } = 64 << 10;

    /// <summary>The largest <see cref="SnapshotChunkBytes"/>.</summary>
    internal const int MaxSnapshotChunkBytes = 1 << 20;

    internal Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>Lets a store's node keep its old segments and snapshots; <see langword="null"/>: none.</summary>
    internal HistoryOptions? History { get; init; }

    /// <summary>The account of a running node's disk; <see langword="null"/>: a full disk is a failure.</summary>
    internal DiskAccount? Account { get; init; }

    /// <summary>Gets the description of a torn write that is about to be cut off.</summary>
    internal Action<string>? TailCut { get; init; }

    /// <summary>Gets the progress of reading the log, and of loading a snapshot.</summary>
    internal ProgressLog? Progress { get; init; }

    /// <summary>Whether recovered commands are empty, for a caller that only looks for the members.</summary>
    internal bool SkipsCommands { get; init; }

    /// <summary>Throws if a value is out of range.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The message names the option.</exception>
    public void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentBytes, 4096);
        ArgumentOutOfRangeException.ThrowIfLessThan(SnapshotChunkBytes, 64);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SnapshotChunkBytes, MaxSnapshotChunkBytes);
    }
}
