using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>Checks what keeps a leader in office, and its lease in force. Both rest on a quorum of voters.</summary>
internal sealed class LeaderBeliefs(NodeViews nodes)
{
    /// <summary>When each leader first had its present configuration, by its own clock.</summary>
    private readonly Dictionary<NodeId, (Term Term, LogIndex Index, long At)> _configured = [];
    private NodeView? _leaseholder;

    /// <summary>
    /// A server cannot know how long it was down, so it must wait for its whole last promise, unless its process has
    /// run for that long before it starts this group.
    /// </summary>
    public static void CheckRestart(NodeView node, Raft raft, TimeSpan uptime)
    {
        var promise = node.Promise;
        node.Promise = TimeSpan.Zero;
        if (promise > uptime && node.BeforeDiskLoss is null
            && !raft.IgnoresCandidates(raft.Now + promise.Ticks - 1))
            throw new InvariantViolationException("nobody is elected during a lease",
                $"{node.Id} would vote sooner after its restart than it has promised its leader");
    }

    /// <summary>Call this after each turn of any node, because a voter can break a lease, too.</summary>
    public void Observe(NodeView node, Raft raft)
    {
        if (raft.Role == Role.Leader && raft.Options.CheckQuorum && raft.Rounds.BegunAt(raft.Rounds.Last) == raft.Now)
            CheckQuorum(node, raft);
        if (node.HoldsLease)
            _leaseholder = node;
        if (_leaseholder is { HoldsLease: true })
            CheckLease(_leaseholder);
    }

    private void CheckLease(NodeView leader)
    {
        if (leader.Electorates[^1].Electorate.IsQuorum(voter => nodes[voter].WouldVote))
            throw new InvariantViolationException("nobody is elected during a lease",
                $"{leader.Id}, leader of term {leader.Term}, holds a lease, but a quorum would elect another server: "
                + string.Join(", ", nodes.Where(node => node.WouldVote).Select(node => node.Id)));
    }

    /// <summary>Checks a leader that has just begun a round.</summary>
    private void CheckQuorum(NodeView node, Raft leader)
    {
        var configured = _configured.GetValueOrDefault(node.Id);
        if (configured.Term != leader.Term || configured.Index != leader.ConfigurationIndex)
        {
            _configured[node.Id] = (leader.Term, leader.ConfigurationIndex, leader.Now);
            return;
        }

        // New voters get a whole timeout.
        var since = leader.Now - leader.Options.ElectionTimeout.Ticks;
        if (configured.At <= since && !node.Electorates[^1].Electorate.IsQuorum(IsHeard))
            throw new InvariantViolationException("a leader without a quorum steps down",
                $"{node.Id} still leads term {leader.Term}, but has heard no majority of the voters for an election "
                + "time-out");

        bool IsHeard(NodeId voter) =>
            voter == node.Id || leader.Followers.Any(follower => follower.Id == voter && follower.AnsweredAt > since);
    }
}
