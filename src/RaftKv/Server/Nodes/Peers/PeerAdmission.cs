using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Refuses the connections of servers that cannot hold this node's data. Both sides log the reason. Without its
/// acknowledgements, such a server gets no further data and never catches up, so it is not promoted either.
/// </summary>
internal sealed class PeerAdmission(RaftNodeOptions options, IEnumerable<IReplica> replicas)
{
    // The last hello of each learner that lacked the memory for a group.
    private readonly SortedDictionary<NodeId, Hello> _tooSmall = [];

    /// <summary>The least protocol version with which a server can take part in any group of this node.</summary>
    public int LeastProtocol => replicas.Min(replica => (int?)replica.Owner.RecordedProtocol) ?? 0;

    /// <summary>Why a server is refused; <see langword="null"/> if it is not.</summary>
    public string? WhyRefuse(Hello peer)
    {
        if (peer.Versions.Newest < LeastProtocol)
            return $"{peer.From.Name} runs an older release with protocol version {peer.Versions.Newest}, and the "
                + $"cluster's data needs version {LeastProtocol}; upgrade it";
        // The node may have restarted with more memory.
        _tooSmall.Remove(peer.From);
        foreach (var replica in replicas)
        {
            if (!Admits(peer, replica, out var refusal) && refusal is not null)
                return refusal;
        }

        return null;
    }

    /// <summary>Whether a group may hear a server. Its leader must not hear a learner that lacks memory.</summary>
    /// <param name="peer">The server.</param>
    /// <param name="replica">The group.</param>
    /// <param name="refusal">Why the connection must end; <see langword="null"/> if it stays.</param>
    public bool Admits(Hello peer, IReplica replica, out string? refusal)
    {
        refusal = null;
        if (LackOf(peer, replica) is not { } lack)
            return true;
        Remember(peer);
        // All groups share the connection, and no group may lose a member that has enough memory for another one's
        // sake.
        if (!replicas.Any(other => RoleOf(peer.From, other) is not null && LackOf(peer, other) is null))
            refusal = $"the learner {peer.From.Name} gets no data: {lack}";
        return false;
    }

    /// <summary>Says how much memory a learner is known to lack; otherwise <see langword="null"/>.</summary>
    public string? LackOfMemory(NodeId learner, IReplica replica) =>
        _tooSmall.TryGetValue(options.NodeOf(learner), out var peer) ? LackOf(peer, replica) : null;

    private string? LackOf(Hello peer, IReplica replica) =>
        replica.Raft.Role == Role.Leader && RoleOf(peer.From, replica) == MemberRole.Learner
            ? replica.Owner.WhyTooSmall(peer)
            : null;

    private void Remember(Hello peer)
    {
        if (!_tooSmall.ContainsKey(peer.From))
        {
            foreach (var former in _tooSmall.Keys.Where(node => !IsLearner(node)).ToArray())
                _tooSmall.Remove(former);
        }

        _tooSmall[peer.From] = peer;
    }

    private bool IsLearner(NodeId node) => replicas.Any(replica => RoleOf(node, replica) == MemberRole.Learner);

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
