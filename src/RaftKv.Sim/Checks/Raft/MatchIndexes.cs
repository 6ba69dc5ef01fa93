using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// A leader's match index is true: the follower has the leader's log up to there on its disk (paper figure 2). With a
/// match index that is too high, the leader commits entries that no majority has, or never sends the follower what it
/// lacks.
/// </summary>
internal static class MatchIndexes
{
    /// <summary>Checks what a leader knows about its followers.</summary>
    public static void Observe(NodeView node, Raft leader, NodeViews nodes)
    {
        for (var position = 0; position < leader.Followers.Count; position++)
        {
            var follower = leader.Followers[position];
            var (match, view) = (follower.Match, nodes[follower.Id]);
            // A newer leader may have replaced the entries since, and a lost disk has none.
            if (view.Term > leader.Term || view.BeforeDiskLoss is not null)
                continue;
            if (LogIndex.Max(view.Durable, view.Snapshot) < match || view.TermAt(match) != node.TermAt(match))
                throw new InvariantViolationException("a match index is true",
                    $"{node.Id}, leader of term {leader.Term}, believes that {view.Id} has its log up to entry {match} "
                    + $"of term {node.TermAt(match)}, but {view.Id} has entries up to {view.Durable} on disk "
                    + $"and term {view.TermAt(match)} there");
        }
    }
}
