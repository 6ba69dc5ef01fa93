using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Creates the responses that send a client to the leader of a group.</summary>
internal sealed class Referral(IReplica replica, PeerLinks links, IReadOnlyDictionary<GroupId, IReplica> groups)
{
    private (Configuration? Configuration, KvMembers Members) _members = (null, new KvMembers(0, []));

    /// <summary>The response of a server that is not the leader.</summary>
    /// <param name="leader">The leader, if known.</param>
    public KvReply To(NodeId leader) =>
        new(KvStatus.NotLeader, null, links.AddressOf(leader, replica.Raft.Configuration), Members());

    /// <summary>
    /// The response of a replica that has stopped or has no leader. If the group has started again on this node, it
    /// names the leader that the new replica knows.
    /// </summary>
    public KvReply Elsewhere(GroupId group) =>
        replica.IsStopped && groups.GetValueOrDefault(group) is { IsStopped: false } successor
            ? new Referral(successor, links, groups).To(successor.Raft.Leader)
            : To(NodeId.None);

    private KvMembers? Members()
    {
        var raft = replica.Raft;
        if (raft.IsBlank)
            return null;
        var version = raft.ConfigurationIndex.Value;
        if (_members.Configuration != raft.Configuration || _members.Members.Version != version)
            _members = (raft.Configuration, new KvMembers(
                version, [.. raft.Configuration.Members.Select(member => member.Address)]));
        return _members.Members;
    }
}
