using System.Collections.Immutable;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A state of the model in the order that the search tries, with the states before it.</summary>
/// <param name="State">The state.</param>
/// <param name="Before">The state before the last change; null at the beginning.</param>
internal sealed record Instant(EtcdState State, Instant? Before)
{
    public static Instant Empty { get; } = new(EtcdState.Empty, null);

    /// <summary>The earliest time at which each lease may end. It is 0 for a lease that has ended.</summary>
    public ImmutableDictionary<long, long> LeaseEnds { get; init; } = ImmutableDictionary<long, long>.Empty;

    public KeySpace Keys => State.Keys;

    public long Revision => State.Keys.Revision;

    /// <summary>The instant after a change. A lease that is granted again does not keep its old time.</summary>
    public Instant Then(EtcdState state) => new(state, this)
    {
        LeaseEnds = state.Keys.Leases.Count < Keys.Leases.Count
            ? Keys.Leases.Keys.Except(state.Keys.Leases.Keys).Aggregate(LeaseEnds, (ends, id) => ends.SetItem(id, 0))
            : LeaseEnds,
    };

    /// <summary>This state and the earlier ones, the latest first, back to a revision.</summary>
    public IEnumerable<EtcdState> Since(long revision)
    {
        for (var instant = this; instant is not null && instant.Revision >= revision; instant = instant.Before)
            yield return instant.State;
    }
}
