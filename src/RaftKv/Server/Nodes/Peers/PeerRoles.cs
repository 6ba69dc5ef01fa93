using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>What another node is to the groups of this one. Connections know only nodes.</summary>
/// <param name="groups">The running replicas of this node.</param>
/// <param name="nodeOf">Returns the node of a replica.</param>
internal sealed class PeerRoles(IReadOnlyDictionary<GroupId, IReplica> groups, Func<NodeId, NodeId> nodeOf)
{
    /// <summary>Whether a node is a member of any group.</summary>
    public bool IsMember(NodeId node) =>
        groups.Values.Any(replica => replica.Raft.Configuration.Members.Any(member => nodeOf(member.Id) == node));

    /// <summary>Whether a node leads any group.</summary>
    public bool IsLeader(NodeId node) => groups.Values.Any(replica => nodeOf(replica.Raft.Leader) == node);

    /// <summary>Whether a voter on this node needs a member: as its follower, as its leader, or for a vote.</summary>
    public bool IsNeeded(NodeId node, string address) =>
        groups.Values.Any(replica => !replica.IsStopped && Needs(replica.Raft, node, address));

    /// <summary>Tells the followers of a node that nothing listens at its address.</summary>
    public void ReportGone(NodeId node, string address, PeerLinks links)
    {
        foreach (var (_, replica) in groups.OrderBy(group => group.Key))
        {
            // A link to a former address says nothing about the leader.
            if (replica.Raft.Leader is var leader && nodeOf(leader) == node
                && links.AddressOf(leader, replica.Raft.Configuration) == address)
                replica.Gone(leader);
        }
    }

    private bool Needs(Raft raft, NodeId node, string address) =>
        raft.Configuration.IsVoter(raft.Id)
        && (raft.Role == Role.Leader || raft.Leader == NodeId.None || nodeOf(raft.Leader) == node)
        && raft.Configuration.Members.Any(member => nodeOf(member.Id) == node && member.Address == address);
}
