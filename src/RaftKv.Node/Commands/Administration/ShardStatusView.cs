using RaftKv.Consensus;
using RaftKv.Maintenance;

namespace RaftKv.Node.Commands;

/// <summary>What <c>client status</c> shows of shards. Operators know nodes, so it names no id of a replica.</summary>
internal sealed class ShardStatusView(StoreStatus store)
{
    /// <summary>The controller and the shards.</summary>
    public IEnumerable<StatusDocument.Group> Groups =>
        from status in store.Shards.Prepend(store.First)
        select new StatusDocument.Group(
            status.Shard,
            status.Shard == 0 ? status.ProblemOfGroup() : status.Problem(),
            status.Leader is { } leader ? status.NodeOf(leader.Id).Value : null,
            NodesOf(status, status.Members.Voters),
            NodesOf(status, status.Members.Voters.Intersect(status.Working)),
            status.Leader?.StoreBytes);

    /// <summary>Adds the shards of a node to its status in the controller.</summary>
    public ServerStatus TotalOf(ServerStatus node)
    {
        ServerStatus[] copies = [.. CopiesOn(node.Id).Select(copy => copy.Server)];
        return node with
        {
            StoreBytes = copies.Sum(copy => copy.StoreBytes),
            MaxStoreBytes = store.Map is not null ? node.MaxStoreBytes : 0,
            DiskDelay = copies.Append(node).Max(copy => copy.DiskDelay),
            IsShortOfMemory = copies.Append(node).Any(copy => copy.IsShortOfMemory),
        };
    }

    /// <summary>Adds the shards of a node to its row.</summary>
    public StatusDocument.Node Complete(StatusDocument.Node row, ServerStatus node)
    {
        // Without a map, no shard was asked. The node must not look empty.
        if (store.Map is not { } map)
            return row with { StoreBytes = null, MaxStoreBytes = null };
        var isInMap = map.Nodes.Any(each => each.Id == node.Id.Value);
        if (isInMap && !node.IsStarting && store.First.Members.Find(node.Id) is null)
            row = row with { Role = "storage", Term = null, Commit = null, Applied = null, Leader = null, Lag = null };
        var copies = CopiesOn(node.Id).ToArray();
        var total = TotalOf(node);
        return row with
        {
            Lag = copies.Select(copy => copy.Group.LagOf(copy.Server)).Append(row.Lag).Max(),
            StoreBytes = total.StoreBytes,
            MaxStoreBytes = total.MaxStoreBytes,
            Warnings = [.. node.Warnings.Union(copies.SelectMany(copy => copy.Server.Warnings))],
            Shards = [.. copies.Select(copy => copy.Group.Shard)],
            Leads = [.. from copy in copies where copy.Group.Leader?.Id == copy.Server.Id select copy.Group.Shard],
        };
    }

    /// <summary>The remarks about a shard that the remarks about its nodes lack.</summary>
    public IEnumerable<string> RemarksOn(ClusterStatus shard)
    {
        foreach (var server in shard.Servers)
        {
            var node = shard.NodeOf(server.Id);
            var known = store.First.Known.Where(first => first.Id == node).SelectMany(first => first.Warnings);
            var own = server with
            {
                Id = node,
                Followers = [.. server.Followers.Select(follower => follower with { Id = shard.NodeOf(follower.Id) })],
                Warnings = [.. server.Warnings.Except(known)],
                DiskDelay = TimeSpan.Zero,
                Disk = null,
                LogDisk = null,
                MaxStoreBytes = 0,
                Refused = [],
            };
            foreach (var remark in StatusRemarks.Of(own))
                yield return remark;
        }

        // The owner of a single node knows that it has no reserve.
        if (store.Map!.Nodes.Count > 1 && NodesOf(shard, shard.IndispensableVoters) is [_, ..] needed)
            yield return $"no majority is left if {string.Join(" or ", needed.Select(id => $"node {id}"))} fails";
    }

    private static int[] NodesOf(ClusterStatus group, IEnumerable<NodeId> members) =>
        [.. members.Select(member => group.NodeOf(member).Value).Order()];

    private IEnumerable<(ClusterStatus Group, ServerStatus Server)> CopiesOn(NodeId node) =>
        from shard in store.Shards
        from server in shard.Known.Where(server => shard.NodeOf(server.Id) == node).Take(1)
        select (shard, server);
}
