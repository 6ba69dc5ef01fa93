namespace RaftKv.Storage;

/// <summary>A part of a node that has files beside the log: a replica, or the kept history of a class.</summary>
internal interface IDiskTenant
{
    /// <summary>The disk space that its files take and need at present. This must cost little.</summary>
    DiskShare Share { get; }

    /// <summary>Deletes files of one kind. A failure goes to the tenant, and is not thrown.</summary>
    Task GiveWayAsync(SpareFiles files);
}

/// <summary>The disk space of one <see cref="IDiskTenant"/>, or of all together.</summary>
internal readonly record struct DiskShare
{
    /// <summary>The newest snapshot with everything that it builds on. A full snapshot replaces these files.</summary>
    public long ChainBytes { get; init; }

    /// <summary>The expected length of the next full snapshot.</summary>
    public long NextBytes { get; init; }

    /// <summary>The part of that snapshot that is written already.</summary>
    public long UnfinishedBytes { get; init; }

    /// <summary>The rest of that snapshot, if it is due and being written. No other file should take this.</summary>
    public long ClaimedBytes { get; init; }

    /// <summary>The <see cref="SpareFiles"/>, without receptions.</summary>
    public long SpareBytes { get; init; }

    /// <summary>The part of those that must stay until the log has recorded the newest snapshot.</summary>
    public long ReplacedBytes { get; init; }

    /// <summary>The part of the leader's snapshot that has arrived.</summary>
    public long ReceivedBytes { get; init; }

    /// <summary>The bytes of the node's log since the last snapshot. All groups share the log.</summary>
    public long UncutLogBytes { get; init; }

    public DiskShare Plus(in DiskShare other) => new()
    {
        ChainBytes = ChainBytes + other.ChainBytes,
        NextBytes = NextBytes + other.NextBytes,
        UnfinishedBytes = UnfinishedBytes + other.UnfinishedBytes,
        ClaimedBytes = ClaimedBytes + other.ClaimedBytes,
        SpareBytes = SpareBytes + other.SpareBytes,
        ReplacedBytes = ReplacedBytes + other.ReplacedBytes,
        ReceivedBytes = ReceivedBytes + other.ReceivedBytes,
        UncutLogBytes = Math.Max(UncutLogBytes, other.UncutLogBytes),
    };
}
