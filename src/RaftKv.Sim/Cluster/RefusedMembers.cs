using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>The members that rightly get no data from their leader. Only an operator could help them.</summary>
internal static class RefusedMembers
{
    /// <summary>Whether a running member of a leader's group need not catch up.</summary>
    public static bool IsRefused(this SimCluster cluster, KvServer member, KvServer leader) =>
        IsTooSmall(member, leader) || HasMissedItsIncarnation(cluster, member);

    /// <summary>Whether any group has such a member. Its leader then goes on trying, and never comes to rest.</summary>
    public static bool HasRefusedMember(this SimCluster cluster) => (
        from known in cluster.Groups
        from leader in cluster.ServersOf(known)
        where leader.Replica.Raft.Role == Role.Leader
        from member in cluster.ServersOf(known)
        where leader.Replica.Raft.Configuration.Find(member.Replica.Raft.Id) is not null
        select cluster.IsRefused(member, leader)).Contains(true);

    /// <summary>A learner with less memory than the leader may lack the memory for the leader's store.</summary>
    private static bool IsTooSmall(KvServer member, KvServer leader) =>
        member.Node.Memory.LimitBytes < leader.Node.Memory.LimitBytes
        && leader.Node.Peers.LackOfMemory(member.Replica.Raft.Id, leader.Replica) is not null;

    /// <summary>
    /// Only the first group can replace a proposal of an incarnation that has lost. A founder that was removed from it
    /// before that cannot tell its cluster from a second founding, and so hears no other group. Its log says so.
    /// </summary>
    private static bool HasMissedItsIncarnation(SimCluster cluster, KvServer member)
    {
        if (member.Node.Incarnation != 0 || member.Node.Find(GroupId.First)?.Raft is not { } first)
            return false;
        return cluster.Current.Groups[0].Members is { } members && members.Find(first.Id) is null
            && new IncarnationProposals(first).Find().Incarnation != 0;
    }
}
