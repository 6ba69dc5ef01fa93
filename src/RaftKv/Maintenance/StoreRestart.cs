using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>The steps that a restore and a recovery share: each gives the groups of a store a first state.</summary>
internal static class StoreRestart
{
    /// <exception cref="ArgumentOutOfRangeException">The number is negative or too large.</exception>
    public static void RequireBump(long? revisionBump)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(revisionBump ?? 0, nameof(revisionBump));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            revisionBump ?? 0, StoreBackup.MaxRevisionBump, nameof(revisionBump));
    }

    /// <summary>
    /// The revision bump for an empty controller. Its leader writes the first map, whose version is that revision.
    /// </summary>
    public static long ControllerBump(long oldMapVersion, long? revisionBump) =>
        oldMapVersion + (revisionBump ?? StoreBackup.UsualRevisionBump);

    /// <summary>Gives a group its first state with the next flush. Only one state is in memory at a time.</summary>
    /// <param name="group">The group.</param>
    /// <param name="snapshot">The id of its first snapshot.</param>
    /// <param name="members">Its first configuration.</param>
    /// <param name="options">Settings of the store.</param>
    /// <param name="revisionBump">How far the revision moves ahead; <see langword="null"/>: to the clock.</param>
    /// <param name="load">Loads the old state; <see langword="null"/>: the group is empty.</param>
    public static async Task BeginAsync(
        Persister group, SnapshotId snapshot, Configuration members, KvOptions options, long? revisionBump,
        Func<KvStateMachine, Task>? load)
    {
        var store = new KvStateMachine(options);
        try
        {
            if (load is not null)
                await load(store);
            store.BumpRevision(revisionBump);
            await StoredState.ReplaceAsync(group, snapshot, members, store.Cut());
        }
        finally
        {
            store.Close();
        }
    }
}
