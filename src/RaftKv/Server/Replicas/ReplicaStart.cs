using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Starts replicas.</summary>
internal static class ReplicaStart
{
    /// <summary>Restores the state machine from the group's data and starts to participate.</summary>
    /// <exception cref="IOException">The disk cannot be read or is damaged.</exception>
    public static async Task<Replica<TResult>> RunAsync<TResult>(
        string name, ReplicaOptions options, Recovered recovered, NodePlatform platform,
        IReplicaMachine<TResult> machine, TurnMemory memory, ReplicaPeers peers, ReplicaObserver? observer = null,
        Func<Replica<TResult>, IReplicaOwner>? createOwner = null)
    {
        var (persister, state) = recovered;
        try
        {
            if (options.RequireOwnData is { } requireOwnData)
                await requireOwnData(recovered);
            await machine.ClearAsync();
            if (state.Snapshot != SnapshotId.None)
            {
                var restore = new ReplicaRestore(machine.BeginRestore());
                restore.Offer(persister.ChainOf(state.Snapshot));
                await LoadAsync(persister, state.Snapshot, restore);
                await restore.Ended;
                state = state with { Configuration = restore.Configuration };
            }

            var promises = persister.Promises;
            state = state with { Promises = await promises.RaiseAsync(Lease.PromiseOf(options.Raft)) };
            var replica = new Replica<TResult>(
                name, options, platform, machine, persister, state, memory, peers, observer, createOwner);
            replica.Notices.Started(state.Promises.Earlier);
            if (promises.IsTooLong)
                replica.Background.Run(stop => LowerLaterAsync(promises, state.Promises.Earlier, platform.Time, stop));
            return replica;
        }
        catch
        {
            persister.Dispose();
            machine.Close();
            await machine.Owner.WaitForCallsAsync();
            throw;
        }
    }

    private static async Task LoadAsync(Persister persister, SnapshotId snapshot, ReplicaRestore restore)
    {
        try
        {
            await persister.RestoreSnapshotAsync(snapshot, restore);
        }
        catch (IOException failure) when (DiskFullException.IsCauseOf(failure))
        {
            // Only the scratch file grows here, and at most by what was still to be read.
            var missingBytes = persister.SnapshotShare.ChainBytes - restore.BytesRead;
            throw new IOException(
                "The disk has no room for the values that do not fit into the memory. A start needs up to "
                + $"{DiskSpace.Text(missingBytes)} more: enlarge the disk, or free some space on it. {failure.Message}",
                failure);
        }
    }

    private static async Task LowerLaterAsync(
        PromiseFile promises, TimeSpan earlier, TimeProvider time, CancellationToken stop)
    {
        // Twice the time, because a timer may fire a little early.
        await Task.Delay(2 * earlier, time, stop);
        await promises.LowerAsync();
    }
}
