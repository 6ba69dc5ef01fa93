using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Each term has at most one leader (paper §5.2), and a leader has every entry that was committed in an earlier term
/// (leader completeness, §5.4).
/// </summary>
internal sealed class ElectionSafety(CommittedLog committed)
{
    private readonly Dictionary<long, NodeId> _leaders = [];
    private readonly Dictionary<(long Term, NodeId Candidate), List<NodeId>> _votes = [];

    /// <summary>The number of terms that had a leader.</summary>
    public int Terms => _leaders.Count;

    /// <summary>The leader of a term; none if it has had no leader.</summary>
    public NodeId LeaderOf(Term term) => _leaders.GetValueOrDefault(term.Value);

    /// <summary>Counts a vote that a node is about to send.</summary>
    public void Voted(Term term, NodeId candidate, NodeId voter)
    {
        if (!_votes.TryGetValue((term.Value, candidate), out var voters))
            _votes.Add((term.Value, candidate), voters = []);
        voters.Add(voter);
    }

    /// <summary>Checks a node if it has just become the leader.</summary>
    public void Observe(NodeView node, Raft raft)
    {
        if (raft.Role == Role.Leader && (node.Role != Role.Leader || node.Term != raft.Term))
            ObserveElected(node, raft);
    }

    private void ObserveElected(NodeView node, Raft raft)
    {
        if (!_leaders.TryAdd(raft.Term.Value, node.Id) && _leaders[raft.Term.Value] != node.Id)
            throw new InvariantViolationException("election safety",
                $"{node.Id} leads term {raft.Term}, which {_leaders[raft.Term.Value]} has led");

        // A candidate sends no message for its own vote. The vote counts once it is durable.
        var votes = _votes.GetValueOrDefault((raft.Term.Value, node.Id)) ?? [];
        bool Voted(NodeId id) => id == node.Id
            ? raft.DurableHardState == new HardState(raft.Term, node.Id)
            : votes.Contains(id);
        if (!ConfigurationSafety.IsAgreed(node, Voted))
            throw new InvariantViolationException("a leader has the votes of a quorum",
                $"{node.Id} leads term {raft.Term}, but "
                + (votes.Count == 0 ? "no other server" : $"of the other servers only {string.Join(' ', votes)}")
                + " voted for it in that term" + (Voted(node.Id) ? "" : ", and its own vote is not durable"));

        var index = committed.LastCommittedBefore(raft.Term);
        var term = committed.TermAt(index);
        if (raft.LastIndex < index || (raft.Snapshot.Index < index && raft.Log.TermAt(index) != term))
            throw new InvariantViolationException("leader completeness",
                $"{node.Id} leads term {raft.Term} without the committed entry {index} of term {term}");
    }
}
