using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Reads a replica's snapshot for a client that makes a backup. It has a newer one taken if needed.</summary>
internal sealed class ReplicaBackups<TResult>(
    IReplicaLoop replica, Raft raft, IReplicaMachine<TResult> machine, Persister persister,
    ReplicaSnapshots<TResult> snapshots, ReplicaNotices notices, Func<long> now)
{
    /// <summary>A client that asks for no chunk of its backup for so long has given up.</summary>
    private const long BackupSilenceTicks = TimeSpan.TicksPerMinute;

    private long _clientReadAt;
    private MemorySnapshot<TResult>? _inMemory;
    private bool _isPreparing;

    // Why the snapshot that a client has asked for has no room. The client learns it with its next request.
    private (LogIndex Wanted, long At, string Reason)? _refusal;

    /// <summary>Lets the snapshots go that were kept for an abandoned transfer or backup.</summary>
    public void ForgetIdleReaders() => persister.ForgetSnapshotReaders(reader => reader == NodeId.None
        ? now() - _clientReadAt > BackupSilenceTicks
        : raft.OldestSnapshotInTransfer is null);

    /// <inheritdoc cref="IReplica.ReadSnapshotAsync"/>
    public async Task<InstallSnapshot?> ReadAsync(SnapshotRequest request)
    {
        var (snapshot, offset, _) = request;
        if (replica.IsStopped || replica.State.IsRestoring)
            return null;
        if (raft.IsWithdrawn)
        {
            if (snapshot == raft.LastCopy)
            {
                raft.CommitAlone();
                replica.ScheduleTurn();
            }

            _inMemory ??= new(replica, raft, machine, persister.ChunkBytes);
            return snapshots.IsSaving || (raft.HasCommittedAlone && replica.Applied < raft.CommitIndex)
                ? null
                : await _inMemory.ReadAsync(snapshot, offset);
        }

        if ((persister.NewestFullSnapshot?.Id.Index ?? LogIndex.Zero) < snapshot.Index)
        {
            ThrowIfRefused(snapshot.Index);
            // The snapshot goes to the disk first. Otherwise a slow client would keep the state frozen.
            if (!snapshots.IsSaving && !_isPreparing && replica.Applied >= snapshot.Index)
                replica.Background.Run(_ => PrepareAsync(snapshot.Index));
            return null;
        }

        try
        {
            Moments.Reach(Moment.SnapshotReadByClient);
            _clientReadAt = now();
            var chunk = await persister.ReadSnapshotAsync(snapshot, offset);
            return new InstallSnapshot(chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data);
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
            return null;
        }
    }

    private async Task PrepareAsync(LogIndex wanted)
    {
        _isPreparing = true;
        try
        {
            await snapshots.TakeOptionalAsync();
        }
        catch (DiskFullException full)
        {
            // The snapshot may have ended early, so its own figure can be far too low.
            var reason = $"{full.Message}. The whole state has about {machine.StateBytes} bytes";
            _refusal = (wanted, now(), reason);
            notices.RefusesSnapshot(reason);
        }

        _isPreparing = false;
    }

    /// <summary>A refusal counts once, because the operator may make room before the next attempt.</summary>
    private void ThrowIfRefused(LogIndex index)
    {
        if (_refusal is not var (wanted, at, reason) || index > wanted)
            return;
        _refusal = null;
        if (now() - at < BackupSilenceTicks)
            throw new DiskFullException(reason);
    }
}
