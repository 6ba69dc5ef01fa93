using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Refuses the connections of servers that cannot hold this node's data. Both sides log the reason. Without its
/// acknowledgements, such a server gets no further data and never catches up, so it is not promoted either.
/// </summary>
internal sealed class PeerAdmission(RaftNodeOptions options, IEnumerable<IReplica> replicas)
{
    /// <summary>The least protocol version with which a server can take part in any group of this node.</summary>
    public int LeastProtocol => replicas.Min(replica => (int?)(replica.Demands?.RecordedProtocol ?? 0)) ?? 0;

    /// <summary>Why a server is refused; <see langword="null"/> if it is not.</summary>
    public string? WhyRefuse(Hello peer)
    {
        if (peer.Versions.Newest < LeastProtocol)
            return $"{peer.From.Name} runs an older release with protocol version {peer.Versions.Newest}, and the "
                + $"cluster's data needs version {LeastProtocol}; upgrade it";
        return replicas.Select(replica => WhyNoRoom(peer, replica)).FirstOrDefault(lack => lack is not null);
    }

    /// <summary>Why a learner has no room for a group that this node leads; otherwise <see langword="null"/>.</summary>
    public string? WhyNoRoom(Hello peer, IReplica replica)
    {
        if (replica.Raft.Role != Role.Leader || RoleOf(peer.From, replica) != MemberRole.Learner)
            return null;
        if (replica.Demands?.WhyTooSmall(peer) is not { } lack || VotesAnywhere(peer.From))
            return null;
        return $"the learner {peer.From.Name} gets no data: {lack}";
    }

    /// <summary>All groups share the connection, and a group must never lose a voter for another one's sake.</summary>
    private bool VotesAnywhere(NodeId node) =>
        replicas.Any(replica => RoleOf(node, replica) is not (null or MemberRole.Learner));

    private MemberRole? RoleOf(NodeId node, IReplica replica)
    {
        var members = replica.Raft.Configuration.Members;
        for (var i = 0; i < members.Count; i++)
        {
            if (options.NodeOf(members[i].Id) == node)
                return members[i].Role;
        }

        return null;
    }
}
