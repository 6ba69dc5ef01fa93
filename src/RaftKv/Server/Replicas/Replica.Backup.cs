using RaftKv.Consensus;

namespace RaftKv.Server;

// Gives clients a snapshot for a backup, in pieces like a follower.
public sealed partial class Replica<TResult>
{
    /// <inheritdoc/>
    async Task<InstallSnapshot?> IReplica.ReadSnapshotAsync(SnapshotRequest request)
    {
        var (snapshot, offset, isBackup) = request;
        if (_stopped || _restoring)
            return null;
        if ((_persister.NewestWholeSnapshot?.Id.Index ?? LogIndex.Zero) < snapshot.Index)
        {
            // The snapshot goes to the disk first. Otherwise a slow client would keep the state frozen.
            if (!_savingSnapshot && _applied >= snapshot.Index)
                _ = TakeSnapshotAsync(new SnapshotId(_applied, _raft.Log.TermAt(_applied)), mustBeWhole: true);
            return null;
        }

        try
        {
            var chunk = await _persister.ReadSnapshotAsync(snapshot, offset);
            if (isBackup && chunk.Offset + chunk.Data.Length == chunk.TotalBytes)
                LastBackupSeconds = _platform.Time.GetUtcNow().ToUnixTimeSeconds();
            return new InstallSnapshot(chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data);
        }
        catch (Exception fault)
        {
            Fail(fault);
            return null;
        }
    }
}
