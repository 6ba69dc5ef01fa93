using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Settings;

/// <summary>Draws the <see cref="Sizes"/> of a seed. Each one keeps its default in some seeds.</summary>
internal static class SmallSizes
{
    /// <summary>Draws the sizes that change no result of a command. A quarter of the seeds keep all of them.</summary>
    public static Sizes Draw(Sizes old, IDecisions choose)
    {
        var sizes = choose.Choose("small sizes", 4) == 0 ? old : old with
        {
            LogChunkBits = Pick(old.LogChunkBits, 1, 3, 6),
            MovedBytes = Pick(old.MovedBytes, 1, 500),
            UnflushedBytes = Pick(old.UnflushedBytes, 4096),
            ShrunkBytes = Pick(old.ShrunkBytes, 1, 500),
            FilesOfChanges = Pick(old.FilesOfChanges, 1, 3),
            ChunksOfSmallState = Pick(old.ChunksOfSmallState, 0, 0),
            FilesBehindReader = Pick(old.FilesBehindReader, 2),
            SnapshotBlockBytes = Pick(old.SnapshotBlockBytes, 1, 100),
            SliceWork = old.SliceWork < Sizes.Default.SliceWork ? old.SliceWork : Pick(old.SliceWork, 1, 8, 40),
            FewChangedBytes = Pick(old.FewChangedBytes, 1),
            EntriesBetweenHashes = Pick(old.EntriesBetweenHashes, 1, 10),
            KeptHashes = Pick(old.KeptHashes, 2),
            TablePageBits = Pick(old.TablePageBits, 1, 2, 5),
            SortedRunKeys = Pick(old.SortedRunKeys, 2, 4, 16),
            HistoryBlockBytes = old.HistoryBlockBytes < Sizes.Default.HistoryBlockBytes
                ? old.HistoryBlockBytes
                : Pick(old.HistoryBlockBytes, 1, 300),
            AppendsInRow = Pick(old.AppendsInRow, 1, 3),
            DroppedRecords = Pick(old.DroppedRecords, 1, 2),
            VisitedRecords = Pick(old.VisitedRecords, 1, 2, 10),
            PausedReads = Pick(old.PausedReads, 1, 2),
            MergedKeys = Pick(old.MergedKeys, 1, 3),
            WaitingReplies = Pick(old.WaitingReplies, 1),
            EvictedBytes = Pick(old.EvictedBytes, 1, 1, 50),
            BacklogBytes = Swarm.Pick(choose, "size", old.BacklogBytes, 1, 1, 40),
            LeastRequestWindowBytes = Pick(old.LeastRequestWindowBytes, 1),
            BulkRequestBytes = Pick(old.BulkRequestBytes, 1, 200),
            LeastLinkWindowBytes = Pick(old.LeastLinkWindowBytes, 1),
            SpilledStates = Pick(old.SpilledStates, old.SpilledStates, 0),
            QuicklySentBytes = Pick(old.QuicklySentBytes, old.QuicklySentBytes, 1),
        };
        // A size that is gone. Without its draw, each seed would mean another run.
        _ = Pick(0, 1, 2);
        // Reads that wait for their places also wait for their connections.
        return sizes.PausedReads < old.PausedReads ? sizes with { UnsentReplyBytes = 100 } : sizes;

        int Pick(params ReadOnlySpan<int> values) => Swarm.Pick(choose, "size", values);
    }

    /// <summary>Draws the bounds at which a request is refused, or takes another path.</summary>
    public static Sizes DrawBounds(Sizes old, IDecisions choose)
    {
        return old with
        {
            LeastLaneBytes = Pick(old.LeastLaneBytes, 1, 5_000),
            LeastCountedResultBytes = Pick(old.LeastCountedResultBytes, 1, 1),
            PollChannels = Pick(old.PollChannels, 1),
            UncountedPollBytes = Pick(old.UncountedPollBytes, 1),
            UnsentReplyBytes = Pick(old.UnsentReplyBytes, 1),
            QueuedQueries = Pick(old.QueuedQueries, 1, 3),
            KeptQueryResults = Pick(old.KeptQueryResults, 1),
            QueryBatchBytes = Pick(old.QueryBatchBytes, 1),
            WaitingQueries = Pick(old.WaitingQueries, 1),
            KeptBackupBytes = Pick(old.KeptBackupBytes, 1, 100),
        };

        int Pick(params ReadOnlySpan<int> values) => Swarm.Pick(choose, "size", values);
    }

    /// <summary>Draws the sizes on which results depend. The oracle of the seed has to know them.</summary>
    public static Sizes DrawLimits(Sizes old, IDecisions choose) => old with
    {
        ExpiredKeys = Swarm.Pick(choose, "expired keys", old.ExpiredKeys, 1, 3),
        ResultBytes = Swarm.Pick(choose, "result bytes", old.ResultBytes, 1, 100, 300),
        DeletedKeys = Swarm.Pick(choose, "deleted keys", old.DeletedKeys, old.DeletedKeys, 2, 10),
        FoundBytes = Swarm.Pick(choose, "found bytes", old.FoundBytes, old.FoundBytes, 1, 30),
    };
}
