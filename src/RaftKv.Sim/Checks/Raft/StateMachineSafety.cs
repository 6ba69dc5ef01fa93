using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Every replica applies each committed entry once and in order. Replicas with the same applied index have the same
/// state (paper §5.4.3).
/// </summary>
internal sealed class StateMachineSafety(CommittedLog committed)
{
    private readonly Dictionary<long, (NodeId Node, ReplicaState State)> _states = [];

    /// <summary>The state after an entry; null if no server has had it.</summary>
    public ReplicaState? StateAt(LogIndex index) =>
        _states.TryGetValue(index.Value, out var known) ? known.State : (ReplicaState?)null;

    /// <summary>Checks a node that has applied an entry.</summary>
    public void Applied(NodeView node, in LogEntry entry, in ReplicaState state)
    {
        if (entry.Index != node.Applied.Next)
            throw new InvariantViolationException("state machine safety",
                $"{node.Id} applies index {entry.Index} after index {node.Applied}");
        if (entry.Index <= committed.LastIndex && committed.TermAt(entry.Index) != entry.Term)
            throw new InvariantViolationException("state machine safety",
                $"{node.Id} applies term {entry.Term} at index {entry.Index}, "
                + $"where term {committed.TermAt(entry.Index)} is committed");
        node.Applied = entry.Index;
        Compare(node, state);
    }

    /// <summary>Checks a node that has loaded a snapshot, when it started or because the leader sent one.</summary>
    public void Restored(NodeView node, LogIndex index, in ReplicaState state)
    {
        if (index < node.Applied)
            throw new InvariantViolationException("state machine safety",
                $"{node.Id} restores a snapshot of index {index} although it has applied index {node.Applied}");
        node.Applied = index;
        Compare(node, state);
    }

    private void Compare(NodeView node, in ReplicaState state)
    {
        if (_states.TryAdd(node.Applied.Value, (node.Id, state)))
            return;
        var (first, expected) = _states[node.Applied.Value];
        if (state != expected)
            throw new InvariantViolationException("equal states at equal applied index",
                $"{node.Id} and {first} have applied index {node.Applied}, but differ in "
                + state.DifferenceFrom(expected));
    }
}
