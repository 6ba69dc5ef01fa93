using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Reads the chunks of snapshots for followers, and stores those of the leader in order.</summary>
internal sealed class SnapshotTransfers(
    IReplicaLoop replica, Persister persister, ReplicaOptions options, Func<bool> isRestoring)
{
    /// <summary>Chunks take the place of entries, so a window may use this part of the log's memory.</summary>
    private const int PartOfLog = 8;

    /// <summary>The leader may have more memory, or may have resent chunks.</summary>
    private const int QueuedWindows = 2;

    // The first chunk is being stored.
    private readonly Queue<Message> _received = [];

    /// <summary>Says whether a follower queues chunks. Releases before 0.4.0 drop them while they store one.</summary>
    public Func<NodeId, bool> TakesWindow { get; set; } = static _ => false;

    /// <summary>The bytes of the received chunks that wait for the disk.</summary>
    public long QueuedBytes { get; private set; }

    private long WindowBytes => Math.Min(options.Raft.MaxInflightBytes, options.MaxLogBytes / PartOfLog);

    /// <summary>Starts the work that the core has asked for.</summary>
    public void Start(Effects effects)
    {
        foreach (var read in effects.SnapshotReads)
            _ = ReadAsync(read);
        foreach (var chunk in effects.SnapshotChunks)
            Receive(chunk);
    }

    /// <summary>Queues a chunk, or drops it. Then the leader sends it again.</summary>
    private void Receive(in Message message)
    {
        var isFull = QueuedBytes / QueuedWindows > WindowBytes
            || _received.Count / QueuedWindows > options.Raft.MaxInflightAppends;
        // A newer snapshot would delete the file that a restore reads.
        if (isFull || isRestoring())
            return;
        _received.Enqueue(message);
        QueuedBytes += message.InstallSnapshot.Data.Length;
        if (_received.Count == 1)
            _ = StoreAsync();
    }

    private async Task ReadAsync(SnapshotRead read)
    {
        try
        {
            var chunk = await persister.ReadSnapshotAsync(read.Snapshot, read.Offset, read.To);
            var install = new InstallSnapshot(chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data);
            if (!replica.IsStopped)
                replica.Enqueue(Input.SnapshotReadInWindow(read, install, TakesWindow(read.To) ? WindowBytes : 0));
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
        }
    }

    private async Task StoreAsync()
    {
        try
        {
            while (_received.TryPeek(out var message))
            {
                var chunk = message.InstallSnapshot;
                var (nextOffset, complete) = await persister.StoreChunkAsync(
                    chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data);
                Moments.Reach(Moment.SnapshotChunkStored);
                if (replica.IsStopped || isRestoring())
                    return;
                replica.Enqueue(Input.SnapshotStored(message, nextOffset, complete));
                // The next turn begins the restore.
                if (complete)
                    return;
                _received.Dequeue();
                QueuedBytes -= chunk.Data.Length;
            }
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
        }
        finally
        {
            _received.Clear();
            QueuedBytes = 0;
        }
    }
}
