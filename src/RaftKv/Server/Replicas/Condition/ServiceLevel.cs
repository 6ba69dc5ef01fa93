namespace RaftKv.Server;

/// <summary>What a replica does for the clients that need its state. Each level gives less than the last.</summary>
internal enum ServiceLevel
{
    /// <summary>It is current, or no member can have a leader.</summary>
    Full,

    /// <summary>It is not current, but this may be a hiccup or its start. Calls wait, and watches stay.</summary>
    Waiting,

    /// <summary>
    /// It is behind, and advances. Reads go elsewhere. Watches stay, because the others may have compacted the changes
    /// that this replica is about to apply.
    /// </summary>
    WatchesOnly,

    /// <summary>It does not advance, falls ever further behind, or has never caught up. Watches go, too.</summary>
    None,
}
