using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>Tracks a state's changes since its last snapshot, so that the next one can save only them.</summary>
internal sealed class UnsavedChanges(KvState state, MemoryAccount account)
{
    /// <summary>
    /// The part of the state that may change before the next snapshot must be a full one. So the changes need not stay
    /// in memory. The history counts as state, because snapshots contain it.
    /// </summary>
    private const int ChangedPart = 4;

    /// <summary>Where the changes will begin if the open optional cut is saved.</summary>
    private Mark? _optional;

    /// <summary>
    /// The changes during optional cuts that were given up. They do not count towards the limit, because those cuts
    /// have kept routine snapshots from saving them.
    /// </summary>
    private (long Bytes, long Records) _exempt;

    /// <summary>The first record of the history that the next cut of changes needs.</summary>
    public long FirstRecord { get; private set; } = long.MaxValue;

    /// <summary>The revision of the last snapshot.</summary>
    public long SnapshotRevision { get; private set; }

    /// <summary>Whether all changes since the last snapshot are known.</summary>
    public bool AreKnown => FirstRecord < long.MaxValue;

    private KvHistory History => state.History;

    /// <summary>Tracks the changes from now on, because there is a snapshot of this state.</summary>
    public void Restart() => RestartAt(MarkPresent());

    /// <summary>Tracks the changes from now on, too, for a snapshot that may be given up.</summary>
    public void BeginOptional()
    {
        _optional = MarkPresent();
        state.Leases.ChangesSinceCut = _optional.Leases;
    }

    /// <summary>Ends what <see cref="BeginOptional"/> has begun. Its cut must still be open.</summary>
    public void EndOptional(bool isSaved)
    {
        if (_optional is not { } mark)
            return;
        _optional = null;
        state.Leases.ChangesSinceCut = null;
        if (isSaved)
        {
            RestartAt(mark);
        }
        else if (AreKnown)
        {
            _exempt.Bytes += History.BytesFrom(mark.Record);
            _exempt.Records += History.CountFrom(mark.Record);
        }
    }

    /// <summary>Lets the history drop the changes if they are too many. An optional cut keeps them anyway.</summary>
    public void ForgetIfTooMany()
    {
        if (!AreKnown || _optional is not null || !AreTooMany())
            return;
        FirstRecord = long.MaxValue;
        state.KeepNeededHistory();
    }

    private bool AreTooMany()
    {
        var mostBytes = Math.Max(state.Sizes.FewChangedBytes, (state.MemoryBytes + History.Bytes) / ChangedPart);
        var mostRecords = account.Policy.SmallStoreBytes / ChangedPart / HistoryBlock.IndexBytes;
        return History.BytesFrom(FirstRecord) - _exempt.Bytes > mostBytes
            || History.CountFrom(FirstRecord) - _exempt.Records > mostRecords;
    }

    private Mark MarkPresent() =>
        new(state.Revision, state.HasHistory ? History.BeginBlock() : long.MaxValue, new ChangedLeases());

    private void RestartAt(Mark mark)
    {
        SnapshotRevision = mark.Revision;
        FirstRecord = mark.Record;
        _exempt = default;
        state.Leases.Changes = mark.Leases;
        state.KeepNeededHistory();
    }

    private sealed record Mark(long Revision, long Record, ChangedLeases Leases);
}
