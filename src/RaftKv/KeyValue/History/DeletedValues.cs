namespace RaftKv.KeyValue;

/// <summary>
/// Forgets the values that the oldest revision has deleted. A compaction keeps them for the watchers of that revision,
/// and one deletion may have taken the whole store.
/// </summary>
/// <remarks>
/// Each replica may do this alone. No read reaches back to these values, and no hash covers them. The records get the
/// form of a deletion in a compacted snapshot of etcd.
/// </remarks>
internal sealed class DeletedValues(KvState state)
{
    // The records from here on are done. The walk goes backwards, so that the sums of later blocks stay valid.
    private long _end = state.History.FirstOf(state.OldestRevision + 1);

    /// <summary>The number of values that were forgotten.</summary>
    public long Count { get; private set; }

    /// <summary>Rewrites one block of the history. No command or snapshot may be in progress.</summary>
    /// <returns>False if nothing was left to do. Values that an open reader needs stay.</returns>
    public bool Step()
    {
        var history = state.History;
        _end = Math.Min(_end, state.Pins.FirstPosition);
        if (state.IsClosed || _end <= history.Start)
            return false;
        var (block, first, next) = history.CloseBlockBefore(_end);
        var slots = Enumerable.Range(0, block.Count)
            .Where(slot => CanForget(first + slot, block.Links(slot))).ToHashSet();
        state.Work.Visit(Math.Min(block.Count, state.Sizes.SliceWork));
        if (slots.Count > 0 && !state.TryRead(block, static block => block.Peek(), out _))
            return true;
        if (slots.Count > 0)
            block.ForgetOldStates(slots, state.Scratch);
        block.Adjoin(next);
        state.Events.Clear();
        Count += slots.Count;
        _end = first;
        return true;
    }

    /// <summary>
    /// Whether a deletion's old value may go. It must stay if the same revision has written the key before, because the
    /// event of that write needs it.
    /// </summary>
    private bool CanForget(long number, in HistoryLinks record) =>
        number >= state.History.Start && number < _end
        && record is { IsDelete: true, Form: HistoryRecord.Full } && record.Previous < state.History.Start;
}
