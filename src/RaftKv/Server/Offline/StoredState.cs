using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Reads and replaces the state of a group on a stopped node.</summary>
internal static class StoredState
{
    /// <summary>
    /// Applies the snapshot and the whole log, because clients may have been told that any of the entries succeeded.
    /// Commands that the state machine cannot read are left out.
    /// </summary>
    /// <exception cref="InvalidDataException">The machine checks only formats, so a newer build is needed.</exception>
    public static Task ReplayAsync<TResult>(Recovered stored, IStateMachine<TResult> machine) =>
        ReplayAsync(stored, new LoopMachine<TResult>(machine));

    /// <inheritdoc cref="ReplayAsync{TResult}(Recovered, IStateMachine{TResult})"/>
    public static async Task ReplayAsync<TResult>(Recovered stored, IReplicaMachine<TResult> machine)
    {
        var (persister, state) = stored;
        await machine.ClearAsync();
        if (state.Snapshot != SnapshotId.None)
        {
            var restore = new ReplicaRestore(machine.BeginRestore());
            await persister.RestoreSnapshotAsync(state.Snapshot, restore);
            await restore.Ended;
        }

        foreach (var entry in CommandsAmong(state.Entries.Where(entry => entry.Index > state.Snapshot.Index), machine))
            await machine.ApplyAsync(entry);
    }

    /// <summary>Applies the commands among some entries, except those that the state machine cannot read.</summary>
    public static void Apply<TResult>(IEnumerable<LogEntry> entries, IStateMachine<TResult> machine)
    {
        foreach (var entry in CommandsAmong(entries, new LoopMachine<TResult>(machine)))
            machine.Apply(entry.Index, entry.Data);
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

    private static IEnumerable<LogEntry> CommandsAmong<TResult>(
        IEnumerable<LogEntry> entries, IReplicaMachine<TResult> machine) =>
        entries.Where(entry => entry.Kind == EntryKind.Command && IsReadable(entry, machine));

    private static bool IsReadable<TResult>(LogEntry entry, IReplicaMachine<TResult> machine)
    {
        var problem = machine.WhyUnreadable(entry.Data);
        if (problem is not null && machine.ChecksOnlyFormat)
            throw ReplayCheck<TResult>.Refusal(entry.Index, problem);
        return problem is null;
    }
}
