using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Reads and replaces the state of a group on a stopped node.</summary>
internal static class StoredState
{
    /// <summary>
    /// Applies the snapshot and the whole log, because clients may have been told that any of the entries succeeded.
    /// Commands that the store cannot read are left out; <see cref="StoredMembers.Unreadable"/> lists them.
    /// </summary>
    public static Task ReplayAsync<TResult>(Recovered stored, IStateMachine<TResult> store) =>
        ReplayAsync(stored, new LoopMachine<TResult>(store), entry => IsReadableCommand(entry, store));

    /// <summary>Applies the snapshot and every command of the log.</summary>
    public static Task ReplayAllAsync<TResult>(Recovered stored, IReplicaMachine<TResult> machine) =>
        ReplayAsync(stored, machine, entry => entry.Kind == EntryKind.Command);

    /// <summary>Applies the commands among some entries, except those that the store cannot read.</summary>
    public static void Apply<TResult>(IEnumerable<LogEntry> entries, IStateMachine<TResult> store)
    {
        foreach (var entry in entries.Where(entry => IsReadableCommand(entry, store)))
            store.Apply(entry.Index, entry.Data);
    }

    /// <summary>
    /// Saves a state as the first snapshot of a new cluster. It replaces the group's log with the next flush.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="snapshot">The id of the snapshot. Index and term are later than all that the group has.</param>
    /// <param name="members">The first configuration.</param>
    /// <param name="state">The state. This method disposes it.</param>
    /// <param name="prepareNext">Prepares the next piece of the state; may be <see langword="null"/>.</param>
    public static async Task ReplaceAsync(
        Persister group, SnapshotId snapshot, Configuration members, ISnapshotCut state, Func<Task>? prepareNext = null)
    {
        using (var cut = new ReplicaCut(members, state))
            await group.SaveSnapshotAsync(snapshot, cut, prepareNext ?? cut.WaitAsync);
        group.Append(new(1, StorageWriteKind.HardState) { HardState = new(snapshot.Term, NodeId.None) });
        group.Append(new(2, StorageWriteKind.Reset) { Snapshot = snapshot });
    }

    private static async Task ReplayAsync<TResult>(
        Recovered stored, IReplicaMachine<TResult> machine, Func<LogEntry, bool> isWanted)
    {
        var (persister, state) = stored;
        await machine.ClearAsync();
        if (state.Snapshot != SnapshotId.None)
        {
            var restore = new ReplicaRestore(machine.BeginRestore());
            await persister.RestoreSnapshotAsync(state.Snapshot, restore);
            await restore.Ended;
        }

        foreach (var entry in state.Entries.Where(entry => entry.Index > state.Snapshot.Index).Where(isWanted))
            await machine.ApplyAsync(entry);
    }

    private static bool IsReadableCommand<TResult>(LogEntry entry, IStateMachine<TResult> store) =>
        entry.Kind == EntryKind.Command && store.WhyUnreadable(entry.Data) is null;
}
