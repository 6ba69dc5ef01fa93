using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Membership changes one step at a time, and the quorums of successive configurations intersect (dissertation §4.1,
/// §4.3).
/// </summary>
internal static class ConfigurationSafety
{
    /// <summary>Checks a configuration that a node has added to its log.</summary>
    public static void Observe(NodeView node, LogIndex index, Electorate electorate)
    {
        if (node.Electorates is not [.., var (formerIndex, former)])
            return;
        if (!electorate.MayFollow(former))
            throw new InvariantViolationException("quorums of neighbouring configurations intersect",
                $"{node.Id} holds {electorate.Description} at index {index}, behind {former.Description} at index "
                + $"{formerIndex}");
    }

    /// <summary>Checks that a server uses the last configuration in its log, committed or not (paper §6).</summary>
    public static void ObserveInForce(NodeView node, Raft raft)
    {
        var last = node.Electorates is [.., var (_, electorate)] ? electorate : null;
        // Only these objects change, so there is nothing to compare in most turns.
        if (node.Compared == (raft.Configuration, last))
            return;
        // The test scripts start servers from snapshots that no server has taken. Their configurations are unknown.
        var isKnown = last is not null || raft.Snapshot == SnapshotId.None;
        if (isKnown && !raft.Configuration.EqualsWithNotes(last?.Configuration ?? Configuration.Empty))
            throw new InvariantViolationException("the last configuration in the log is in force",
                $"{node.Id} uses {raft.Configuration}, but its log ends with {last?.Description ?? "none"}");
        node.Compared = (raft.Configuration, last);
        if (last is not null && raft.Role == Role.Leader)
            CheckQuorums(raft, last);
    }

    /// <summary>Checks that a leader appends a configuration only after the one before is committed.</summary>
    public static void ObserveLeader(NodeView node, Raft raft)
    {
        if (node.Electorates is not [.., var (former, _), var (last, _)] || last <= node.FormerElectorate
            || node.TermAt(last) != raft.Term)
            return;
        if (former > raft.CommitIndex)
            throw new InvariantViolationException("one change at a time",
                $"{node.Id}, leader of term {raft.Term}, appends a configuration at {last} behind one at {former} with "
                + $"commit {raft.CommitIndex}");
        // Before that, the leader does not know which entries are committed (raft-dev, July 2015).
        if (node.TermAt(LogIndex.Min(raft.CommitIndex, last)) != raft.Term)
            throw new InvariantViolationException("no change before an entry of the own term is committed",
                $"{node.Id}, leader of term {raft.Term}, appends a configuration at {last} with commit "
                + $"{raft.CommitIndex}");
    }

    /// <summary>True if a quorum of any configuration in force during the last turn agrees.</summary>
    public static bool IsAgreed(NodeView node, Func<NodeId, bool> agrees) =>
        InForce(node).Any(electorate => electorate.IsQuorum(agrees));

    /// <summary>
    /// The configurations that were in force during the last turn: the one at its beginning, and those appended since.
    /// </summary>
    public static IEnumerable<Electorate> InForce(NodeView node)
    {
        for (var i = node.Electorates.Count - 1; i >= 0; i--)
        {
            yield return node.Electorates[i].Electorate;
            if (node.Electorates[i].Index <= node.FormerElectorate)
                yield break;
        }
    }

    /// <summary>Tries the first and the last few members, because a run meets few quorums of a configuration.</summary>
    private static void CheckQuorums(Raft raft, Electorate electorate)
    {
        foreach (var member in raft.Configuration.Members)
        {
            Check(id => id <= member.Id);
            Check(id => id >= member.Id);
        }

        void Check(Func<NodeId, bool> agrees)
        {
            var isQuorum = raft.Configuration.Reached(id => agrees(id) ? 1 : 0) == 1;
            if (isQuorum != electorate.IsQuorum(agrees))
                throw new InvariantViolationException("quorums of neighbouring configurations intersect",
                    $"{raft.Id} takes {string.Join(' ', raft.Configuration.Voters.Where(agrees))} for "
                    + $"{(isQuorum ? "a" : "no")} quorum of {electorate.Description}");
        }
    }
}
