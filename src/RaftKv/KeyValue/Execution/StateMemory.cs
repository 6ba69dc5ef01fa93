using RaftKv.Diagnostics;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>Measures the memory of a state that cannot move to the disk, and enters it in the node's account.</summary>
internal sealed class StateMemory(KvState state, MemoryAccount account) : IDisposable
{
    private readonly MemoryHold _keys = new(account, MemoryUse.Keys);
    private readonly MemoryHold _history = new(account, MemoryUse.History);
    private readonly MemoryHold _snapshots = new(account, MemoryUse.Snapshots);
    private readonly MemoryHold _shadow = new(account, MemoryUse.Snapshots);

    // The oldest revision when its changes were last counted, their number, and the separate values up to their end.
    private (long Revision, long Records, long SeparateValues) _oldest;
    private long _measuresUntilRecount;

    /// <summary>The sum of <see cref="KvEntry.ResidentBytes"/> of the present keys.</summary>
    public long EntriesBytes { get; set; }

    /// <summary>
    /// The part of <see cref="MemoryUse.History"/> that has not been compacted. Like the quota, it leaves out the
    /// changes of the oldest revision, which no compaction can free.
    /// </summary>
    public long CompactableBytes { get; private set; }

    /// <summary>The state's part of <see cref="MemoryUse.Keys"/>.</summary>
    public long KeysBytes =>
        EntriesBytes + state.Store.ResidentBytes + state.Sessions.ResidentBytes + state.Leases.ResidentBytes
        + ClassBytes;

    /// <summary>
    /// A class whose objects share long values can measure more than the whole heap. It must count as full, but leave
    /// room for the calls that shrink it.
    /// </summary>
    public long ClassBytes => Math.Min(state.Class.MemoryBytes, account.Policy.AmpleBytes);

    /// <summary>The memory for keys and history that the account has from this state.</summary>
    public long HeldBytes => _keys.Bytes + _history.Bytes;

    /// <inheritdoc cref="MemoryPolicy.BacklogBytes"/>
    public long MostBacklogBytes => account.Policy.BacklogBytes;

    /// <summary>The state's part of <see cref="MemoryUse.History"/>.</summary>
    public long HistoryBytes => state.History.ResidentBytes + state.Deleted.ResidentBytes + DeletedBytes;

    private long DeletedBytes => ((long)KvEntry.InlineObjectsBytes * state.Deleted.Count) + state.Deleted.KeyBytes;

    /// <summary>Updates the account for a state in service.</summary>
    public void Measure()
    {
        if (Assertions.AreOn && --_measuresUntilRecount < 0)
            AssertCounts();
        var history = state.History;
        if (_oldest.Revision != state.OldestRevision)
        {
            var later = history.FirstOf(state.OldestRevision + 1);
            _oldest = (state.OldestRevision, history.Count - history.CountFrom(later), history.SeparateBefore(later));
        }

        var compactableRecords = history.Count - _oldest.Records;
        _keys.Resize(KeysBytes);
        _history.Resize(HistoryBytes);
        _snapshots.Resize(state.SavedBytes);
        _shadow.Resize(state.Class.ShadowBytes);
        var deletedKeys = Math.Min(state.Deleted.Count, compactableRecords);
        var bytesPerDeletedKey = DeletedBytes / Math.Max(1, state.Deleted.Count);
        var separateValues = history.SeparateBefore(history.End) - _oldest.SeparateValues;
        CompactableBytes = (compactableRecords * HistoryBlock.IndexBytes) + (deletedKeys * bytesPerDeletedKey)
            + (separateValues * SeparateValues.IndexBytes);
    }

    /// <summary>Frees what a snapshot has saved. No command may come for a long time to measure that.</summary>
    public void EndCut() => _snapshots.Resize(0);

    /// <summary>Updates the account for a state that is being read from a snapshot.</summary>
    /// <param name="reservedBytes">The part that the account has already, see <see cref="Reserve"/>.</param>
    public void MeasureRestore(long reservedBytes)
    {
        _snapshots.Resize(Math.Max(0, KeysBytes + HistoryBytes - reservedBytes));
        // The long values may all come before the other keys.
        state.Scratch?.Memory.EvictFor();
    }

    /// <summary>
    /// Reserves the memory of a dropped state for its successor. Calls or other shards would take it.
    /// </summary>
    public void Reserve(StateMemory dropped)
    {
        _keys.Resize(dropped._keys.Bytes);
        _history.Resize(dropped._history.Bytes);
    }

    /// <summary>Removes the state from the account.</summary>
    public void Dispose()
    {
        _keys.Dispose();
        _history.Dispose();
        _snapshots.Dispose();
        _shadow.Dispose();
    }

    /// <summary>Counts everything again. The larger the state, the more rarely that happens.</summary>
    private void AssertCounts()
    {
        _measuresUntilRecount = (long)state.Store.Count + state.Deleted.Count + state.Sessions.Count;
        var budget = state.Work.Budget;
        var workBefore = budget.Total;
        var actual = (
            Entries: state.Store.Inspect().Sum(entry => entry.ResidentBytes),
            Deleted: state.Deleted.Inspect().Sum(entry => (long)entry.KeyBytes.Length),
            Found: state.Sessions.Groups.SelectMany(group => group.OldestFirst).Sum(session => session.FoundBytes));
        budget.Add(workBefore - budget.Total);
        var counted = (EntriesBytes, state.Deleted.KeyBytes, state.Sessions.FoundBytes);
        if (counted != actual)
            throw Assertions.Failed($"keys, deleted keys and results count as {counted} bytes, but take {actual}");
    }
}
