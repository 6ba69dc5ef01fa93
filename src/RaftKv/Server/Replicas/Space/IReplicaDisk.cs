using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>A replica's use of the disk as its node sees it, whatever the state machine is.</summary>
internal interface IReplicaDisk
{
    /// <summary>The file for which the replica lacks space; <see langword="null"/> if it waits for nothing.</summary>
    DiskWait? Wait { get; }

    /// <summary>Whether the log has too little room for further commands.</summary>
    bool IsLogFull { get; }

    /// <summary>Whether the log is past its limit in memory, because its snapshot has no room.</summary>
    bool IsLogTight { get; }

    /// <summary>Whether the leader's snapshot has no room.</summary>
    bool CannotReceive { get; }

    /// <summary>Whether a follower takes no commands, to keep room for a snapshot of a smaller state.</summary>
    bool IsPaused { get; }

    /// <summary>Whether the replica is about to free space by a snapshot.</summary>
    bool IsReclaiming { get; }

    /// <summary>Whether the replica has something to try again, or has peers whose reports it may need.</summary>
    bool NeedsRounds { get; }

    /// <summary>Whether the leader has said that a majority has the space to go on.</summary>
    bool IsDispensable { get; set; }

    /// <summary>Tries again what has found no room. The free space has just been measured.</summary>
    void EndRound();

    /// <summary>Lets the replica notice that files have given their space back.</summary>
    void SpaceFreed();

    /// <summary>Lets a leader find a shorter snapshot for a follower that has no room for the present one.</summary>
    /// <param name="follower">The follower.</param>
    /// <param name="roomBytes">The room that it has.</param>
    void OfferShorterSnapshot(NodeId follower, long roomBytes);

    /// <summary>
    /// Lets a leader send a paused follower a snapshot as soon as the state fits its disk. That follower would never
    /// get the deletions in the log.
    /// </summary>
    /// <param name="follower">The follower.</param>
    /// <param name="roomBytes">The room that it has.</param>
    void OfferSnapshotInsteadOfEntries(Progress follower, long roomBytes);
}

/// <summary>Something that waits for disk space.</summary>
/// <param name="What">Its name, for the operator.</param>
/// <param name="Bytes">The space that it needs.</param>
internal readonly record struct DiskWait(string What, long Bytes);
