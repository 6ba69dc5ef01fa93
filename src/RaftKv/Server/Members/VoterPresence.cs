using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Says which voters a leader can count on. The rules for disks and for heaps both judge by these.</summary>
internal static class VoterPresence
{
    public static bool IsMajority(Raft raft, Func<NodeId, bool> counts) =>
        raft.Configuration.Reached(voter => counts(voter) ? 1 : 0) > 0;

    /// <summary>Whether a voter helps to commit. The condition does not cover one that is silent.</summary>
    public static bool IsPresent(Raft leader, NodeId voter) =>
        WasHeard(leader, voter, timeouts: 1) && !IsStuck(leader, voter);

    public static bool IsStuck(Raft leader, NodeId voter) =>
        leader.Followers.Any(each => each.Id == voter && leader.ConditionOf(each) == MemberCondition.Stuck);

    /// <summary>Whether a voter has answered within so many election timeouts.</summary>
    public static bool WasHeard(Raft leader, NodeId voter, int timeouts)
    {
        var since = leader.Now - (timeouts * leader.Options.ElectionTimeout.Ticks);
        return voter == leader.Id || leader.Followers.Any(each => each.Id == voter && each.AnsweredAt > since);
    }
}
