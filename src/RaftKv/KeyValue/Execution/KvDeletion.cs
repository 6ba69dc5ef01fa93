namespace RaftKv.KeyValue;

/// <summary>
/// Deletes the keys of a range or of a lease, a slice at a time. The size of the slices has no effect on the result.
/// </summary>
internal sealed class KvDeletion(KvState state)
{
    private KvScan? _range;
    private long _lease;
    private int _left;

    /// <summary>Whether keys are left for the next slice.</summary>
    public bool IsOpen => _range is not null || _lease != 0;

    /// <summary>Begins a slice, and goes on with the open deletion if there is one.</summary>
    public void BeginSlice()
    {
        _left = state.Sizes.DeletedPerTurn;
        if (_range is { } range)
            Delete(range);
        else if (_lease != 0)
            EndLease(_lease);
    }

    /// <summary>Deletes a range, as far as the slice goes.</summary>
    public void Delete(KvScan range)
    {
        // After each deletion, the enumeration would have to search its place again.
        var slice = state.Store.InKeyOrder(range.First).TakeWhile(entry => range.Reaches(entry.Key))
            .Where(entry => !range.Hides(entry.Key)).Take(_left + 1).ToList();
        _range = slice.Count > _left ? range : null;
        for (var i = 0; i < slice.Count && _left > 0; i++, _left--)
            state.Delete(slice[i]);
    }

    /// <summary>Deletes the keys of a lease, as far as the slice goes, and then the lease.</summary>
    public void EndLease(long id)
    {
        _lease = id;
        while (state.Leases.FirstKeyOf(id) is { } key)
        {
            if (_left == 0)
                return;
            _left--;
            state.Delete(state.Store.Find(key)!);
        }

        state.Leases.Remove(id);
        _lease = 0;
    }
}
