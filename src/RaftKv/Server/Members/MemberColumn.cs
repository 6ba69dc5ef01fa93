using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>One kind of fact in the <see cref="MemberTable"/>: the last one about each member.</summary>
/// <param name="time">The clock.</param>
/// <param name="timeouts">For how many election timeouts a fact counts; <see langword="null"/>: for ever.</param>
/// <param name="rowOf">Returns the node of a replica, if the facts are about nodes.</param>
/// <param name="mayKeep">Bounds the rows, if anybody can send such a fact.</param>
internal sealed class MemberColumn<T>(
    TimeProvider time, int? timeouts = null, Func<NodeId, NodeId>? rowOf = null, Func<NodeId, bool>? mayKeep = null)
{
    private readonly Dictionary<NodeId, Fact> _facts = [];

    /// <summary>The rows whose facts count, in no order.</summary>
    public IEnumerable<NodeId> Members => _facts.Count == 0 ? [] : _facts.Keys.Where(row => this[row] is not null);

    /// <summary>The fact about a member; <see langword="null"/> if there is none, or it is too old.</summary>
    public Fact? this[NodeId member] => _facts.TryGetValue(RowOf(member), out var fact)
        && (timeouts is null || time.GetElapsedTime(fact.Timestamp) < timeouts * fact.ElectionTimeout) ? fact : null;

    /// <summary>Replaces the fact about a member. A fact with a lifetime needs the election timeout.</summary>
    /// <returns>Whether the column keeps facts about that member.</returns>
    public bool Note(NodeId member, T value, TimeSpan electionTimeout = default)
    {
        var row = RowOf(member);
        if (mayKeep?.Invoke(row) == false)
            return false;
        if (!_facts.ContainsKey(row))
            Sweep();
        _facts[row] = new Fact(value, timeouts is null ? 0 : time.GetTimestamp(), electionTimeout);
        return true;
    }

    /// <summary>Changes a fact that is there, and keeps its age.</summary>
    public void Amend(NodeId member, Func<T, T> change) =>
        _facts[RowOf(member)] = _facts[RowOf(member)] with { Value = change(_facts[RowOf(member)].Value) };

    public void Forget(NodeId member) => _facts.Remove(RowOf(member));

    public void Clear() => _facts.Clear();

    private NodeId RowOf(NodeId member) => rowOf?.Invoke(member) ?? member;

    private void Sweep()
    {
        foreach (var row in _facts.Keys.Where(row => this[row] is null || mayKeep?.Invoke(row) == false).ToArray())
            _facts.Remove(row);
    }

    /// <summary>A fact, and the time of its arrival if it has a lifetime.</summary>
    public readonly record struct Fact(T Value, long Timestamp, TimeSpan ElectionTimeout);
}
