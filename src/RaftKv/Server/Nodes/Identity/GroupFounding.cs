using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Guards the groups that a program starts with <see cref="FirstStart.Founds"/>.</summary>
internal sealed class GroupFounding(
    RaftNodeOptions options, NodePlatform platform, NodeIdentity identity, IEnumerable<IReplica> replicas)
{
    private readonly HashSet<NodeId> _acceptedFounders = [options.Id];
    private readonly HashSet<GroupId> _deleted = [];

    // Groups may start at the same time. Then the node has no fingerprint yet, and will get this one.
    private ulong _firstFounding;

    /// <summary>
    /// Refuses a new group that would split the cluster. A node takes the fingerprint of its first group, so a founder
    /// that this node does not know from another group would take another fingerprint.
    /// </summary>
    /// <exception cref="ArgumentException">Such a founder does not show this node's fingerprint.</exception>
    public async Task RequireOneClusterAsync(NodeStorage storage, GroupId group, ReplicaOptions replica)
    {
        var founders = replica.FirstStart.Configuration!;
        if (_firstFounding == 0)
            _firstFounding = founders.Founding;
        var own = identity.Required != 0 ? identity.Required : _firstFounding;
        var strangers = own == founders.Founding ? [] : await FindStrangersAsync(storage, founders);
        foreach (var stranger in strangers)
        {
            if (await AskFingerprintAsync(stranger.Address, replica.Raft.MemberCallTimeout) == own)
                continue;
            throw new ArgumentException(
                $"Founding {group} would split the cluster: {stranger.Id.Name} is in no other group of this node, and "
                + $"does not answer at {stranger.Address} as a node of this cluster. If it is one, start it first. "
                + $"Otherwise give the group's Configuration the argument `founding: {own}` on all its founders. In a "
                + "new cluster, give all groups the same founding, which may be any number but 0.");
        }

        _acceptedFounders.UnionWith(NodesOf(founders));
    }

    /// <summary>Notes that a group is about to be deleted. Shards need no note: their replicas get new ids.</summary>
    public void NoteDeleted(GroupId group, NodeStorage storage)
    {
        if (!options.NodesReturn && storage.HasEntries(group))
            _deleted.Add(group);
    }

    /// <summary>Refuses a new group that would take late messages of a deleted one. A restart ends those.</summary>
    /// <exception cref="InvalidOperationException">The number was in use, and the group has other members.</exception>
    public void RequireUnused(GroupId group, ReplicaOptions replica)
    {
        if (_deleted.Contains(group) && replica.FirstStart.Configuration!.Members.Count > 1)
            throw new InvalidOperationException(
                $"This node has deleted {group}, and a new group would take late messages of that one. Choose another "
                + "number, or first delete the group on all nodes, and restart them.");
    }

    private IEnumerable<NodeId> NodesOf(Configuration group) => group.Members.Select(each => options.NodeOf(each.Id));

    private async Task<List<Member>> FindStrangersAsync(NodeStorage storage, Configuration founders)
    {
        var known = replicas.SelectMany(each => NodesOf(each.Raft.Configuration)).Concat(_acceptedFounders).ToHashSet();
        var strangers = founders.Members.Where(member => !known.Contains(options.NodeOf(member.Id))).ToList();
        foreach (var stopped in storage.Unopened.ToArray())
        {
            if (strangers.Count == 0 || !storage.HasEntries(stopped))
                continue;
            var nodes = NodesOf(await StoredMembers.PeekAsync(storage, stopped));
            strangers.RemoveAll(member => nodes.Contains(options.NodeOf(member.Id)));
        }

        return strangers;
    }

    /// <returns>0 if the node does not answer, or has no fingerprint.</returns>
    private async Task<ulong> AskFingerprintAsync(string address, TimeSpan timeout)
    {
        var trust = new EndpointTrust([address]);
        var client = new RpcIdentity(options.ClusterId, NodeId.None) { Trust = trust };
        using var channel = new RpcChannel(platform, client, address, NodeId.None, options.Rpc.ForOneCall(timeout));
        await channel.CallAsync(new StatusRequest(), timeout, CancellationToken.None);
        return trust.Trusted.Founding;
    }
}
