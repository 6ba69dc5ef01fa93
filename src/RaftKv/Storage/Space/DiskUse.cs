namespace RaftKv.Storage;

/// <summary>Why a file grows. The later a use stands here, the more of the disk it may take.</summary>
internal enum DiskUse
{
    /// <summary>Entries that a leader keeps for a follower. They leave the whole reserve of the log free.</summary>
    Spill,

    /// <summary>A full snapshot for a backup, a peer's repair or a defragmentation. Nothing gives way to it.</summary>
    OptionalSnapshot,

    /// <summary>The leader's snapshot. From here on, <see cref="SpareFiles"/> give way.</summary>
    Reception,

    /// <summary>A snapshot of changes. It must leave room for the next full snapshots.</summary>
    Changes,

    /// <summary>A full snapshot that is due.</summary>
    Snapshot,

    /// <summary>A segment of the log. It may take the last byte.</summary>
    Log,
}

/// <summary>The files that a node can do without, in the order in which they give way.</summary>
internal enum SpareFiles
{
    /// <summary>Replaced snapshots that nobody reads.</summary>
    Obsolete,

    /// <summary>Replaced snapshots that a client reads as its backup.</summary>
    Backups,

    /// <summary>Entries for followers.</summary>
    Spills,

    /// <summary>Replaced snapshots that a follower reads.</summary>
    Transfers,

    /// <summary>The part of the leader's snapshot that has arrived.</summary>
    Receptions,
}
