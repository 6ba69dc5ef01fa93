namespace RaftKv.Server;

/// <summary>
/// The groups with the data of a node, for its metrics: a store, its shards, or a user's groups. The loop replaces the
/// list, and any thread may read it.
/// </summary>
internal sealed class MeteredGroups<TGroup>(TGroup[] first)
{
    private readonly List<Func<TGroup, long>> _counters = [];
    private volatile State _state = new(first, []);

    public IReadOnlyList<TGroup> All => _state.Groups;

    /// <summary>Returns a function that adds up a gauge of all groups.</summary>
    public Func<long> Sum(Func<TGroup, long> read) => () => All.Sum(read);

    /// <summary>The same for a counter, which must not go back when a shard leaves.</summary>
    public Func<long> Total(Func<TGroup, long> read)
    {
        var index = _counters.Count;
        _counters.Add(read);
        return () =>
        {
            var (groups, departed) = _state;
            return departed.ElementAtOrDefault(index) + groups.Sum(read);
        };
    }

    /// <summary>Replaces the list, and keeps the counts of the groups that it lacks.</summary>
    public void Replace(TGroup[] groups)
    {
        var (before, departed) = _state;
        if (before.SequenceEqual(groups))
            return;
        TGroup[] gone = [.. before.Except(groups)];
        var counts = _counters.Select((read, index) => departed.ElementAtOrDefault(index) + gone.Sum(read));
        _state = new State(groups, [.. counts]);
    }

    private sealed record State(TGroup[] Groups, long[] DepartedCounts);
}
