using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>A schedule, and the time at which it reaches a state.</summary>
/// <param name="Seed">The seed of the election time-outs.</param>
/// <param name="Settings">The cluster and its deviations.</param>
/// <param name="At">The time in milliseconds.</param>
internal sealed record Origin(ulong Seed, CoreSettings Settings, int At);

/// <summary>The abstract states of one view that the search has reached, each with the shortest way to it.</summary>
internal sealed class StateArchive
{
    /// <summary>Bounds the memory. The search does not continue from further states.</summary>
    private const int MostStates = 300_000;
    private const int StepsPerDeviation = 10;
    private const int Contestants = 4;

    private readonly Dictionary<ulong, Entry> _entryOfState = [];
    private readonly List<Entry> _entries = [];

    public int Count => _entries.Count;

    /// <summary>Records that a run is in a state now.</summary>
    public void Visit(ulong state, ulong seed, CoreCluster cluster)
    {
        var length = cluster.Steps + (StepsPerDeviation * cluster.Deviations.Count);
        if (!_entryOfState.TryGetValue(state, out var entry))
        {
            if (Count == MostStates)
                return;
            entry = new Entry(new Origin(seed, cluster.Schedule(), cluster.Now), length);
            _entryOfState.Add(state, entry);
            _entries.Add(entry);
        }
        else if (length < entry.Length)
        {
            entry.Origin = new Origin(seed, cluster.Schedule(), cluster.Now);
            entry.Length = length;
        }

        entry.Visits++;
    }

    /// <summary>Draws a few states, and returns the way to the one with the fewest visits.</summary>
    public Origin DrawRare(IDecisions choose) => Enumerable.Range(0, Contestants)
        .Select(_ => _entries[choose.Choose("state", Count)])
        .MinBy(entry => entry.Visits)!.Origin;

    private sealed class Entry(Origin origin, int length)
    {
        public Origin Origin { get; set; } = origin;

        public int Length { get; set; } = length;

        public long Visits { get; set; }
    }
}
