using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Replaces a replica's state by the leader's snapshot, which <see cref="SnapshotTransfers"/> has stored. It takes the
/// replica through the stages of a restore, see <see cref="StateStage"/>.
/// </summary>
internal sealed class SnapshotInstaller<TResult>(
    IReplicaLoop replica, Raft raft, IReplicaMachine<TResult> machine, Persister persister,
    ReplicaSnapshots<TResult> snapshots)
{
    private ReplicaRestore? _restore;
    private long _snapshotBytes;

    /// <summary>The bytes that the current restore has yet to read. It is at least 1 until the restore ends.</summary>
    public long UnreadBytes => Math.Max(1, _snapshotBytes - (_restore?.BytesRead ?? 0));

    /// <summary>Begins to restore a snapshot that the core has accepted.</summary>
    public void Start(SnapshotId snapshot) => replica.Background.Run(_ => RestoreAsync(snapshot));

    private async Task RestoreAsync(SnapshotId snapshot)
    {
        _snapshotBytes = snapshots.NewestBytes;
        replica.State.Enter(StateStage.Restoring);
        Moments.Reach(Moment.SnapshotRestores);
        if (replica.Owner.HoldsOneState)
            await DropStateAsync();
        await snapshots.Delay();
        if (replica.IsStopped)
            return;

        var restore = new ReplicaRestore(machine.BeginRestore(), () => replica.State.Enter(StateStage.Loaded))
        {
            Pause = WaitForScratchAsync,
        };
        _restore = restore;
        await persister.RestoreSnapshotAsync(snapshot, restore);
        await restore.Ended;
        await snapshots.Delay();
        if (replica.IsStopped)
            return;

        CheckConfiguration(snapshot, restore.Configuration);
        _restore = null;
        replica.State.Enter(StateStage.Consistent);
        snapshots.NoteInstalled(snapshot);
        replica.Restored(snapshot);
    }

    private async Task WaitForScratchAsync()
    {
        while (replica.Owner.IsScratchFull && !replica.IsStopped)
            await replica.NextTurn.WaitAsync();
    }

    private async Task DropStateAsync()
    {
        // A save reads the old state. It gives up one step after the log on the disk refers to the newer snapshot.
        while (snapshots.IsSaving && !replica.IsStopped)
            await replica.NextTurn.WaitAsync();
        if (replica.IsStopped)
            return;
        if (Assertions.AreOn && snapshots.IsSaving)
            throw Assertions.Failed("the state is dropped while a snapshot is saved from it");
        replica.Owner.DropState();
        replica.State.Enter(StateStage.Dropped);
    }

    private void CheckConfiguration(SnapshotId snapshot, Configuration inSnapshot)
    {
        var inForce = raft.ConfigurationAt(snapshot.Index);
        if (!inForce.Equals(inSnapshot))
            throw new InvariantViolationException(
                "configuration is a function of snapshot and log",
                $"snapshot {snapshot} holds configuration {inSnapshot}, but {raft.Id} has {inForce} in force at "
                + $"index {snapshot.Index}");
    }
}
