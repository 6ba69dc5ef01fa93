namespace RaftKv.Consensus;

/// <summary>Counts the snapshots that a follower has needed in a row from this leader.</summary>
internal sealed class SnapshotRounds
{
    /// <summary>A transfer that an outage has interrupted can explain a second snapshot, but no third.</summary>
    private const int TooMany = 3;

    /// <summary>
    /// A row ends when the follower has kept up for so many compactions. A single one proves nothing, because a
    /// follower also accepts entries while it restores a snapshot.
    /// </summary>
    private const int CalmCompactions = 8;

    private int _inRow;
    private int _calmCompactions;

    /// <summary>Whether the follower has got any snapshot. Its leader cannot see when the restore ends.</summary>
    public bool HasInstalled { get; private set; }

    public bool AreTooMany => _inRow >= TooMany;

    public void Begun()
    {
        _inRow++;
        _calmCompactions = 0;
    }

    public void Installed() => HasInstalled = true;

    public void Compacted(bool isBehind)
    {
        _calmCompactions = isBehind ? 0 : _calmCompactions + 1;
        if (_calmCompactions == CalmCompactions)
            _inRow = 0;
    }

    /// <summary>Starts again, for a new leader or after a long outage.</summary>
    public void Restart()
    {
        _inRow = 0;
        HasInstalled = false;
    }
}
