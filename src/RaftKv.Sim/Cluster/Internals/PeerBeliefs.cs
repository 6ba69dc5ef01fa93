using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>Compares what a node at rest believes about its peers with the peers themselves.</summary>
internal static class PeerBeliefs
{
    /// <summary>Names one wrong belief; null if there is none.</summary>
    public static string? ProblemAtRest(SimCluster cluster, int host)
    {
        if (cluster.ServerOn(host) is not { Replica.IsStopped: false } server)
            return null;
        var raft = server.Replica.Raft;
        var problems =
            from peer in cluster.ServersOf(cluster.Current.Groups[0])
            let id = peer.Replica.Raft.Id
            where id != raft.Id && raft.Configuration.Find(id) is not null && !raft.IsRemoved
            where raft.Role == Role.Leader || raft.Leader == id
            select About(server.Node, peer.Node);
        var found = problems.FirstOrDefault(problem => problem is not null);
        return found is null ? null : $"{cluster.Machines[host].Address} {found}";
    }

    /// <summary>One of the two nodes follows the other, so messages pass in both directions.</summary>
    private static string? About(RaftNode node, RaftNode peer)
    {
        var id = peer.Options.Id;
        if ((node.Links.WhyUnreachable(id) ?? node.Links.RefusalOf(id)) is { } reason)
            return $"reaches {id}, but believes: {reason}";
        var version = Math.Min(node.Options.Versions.Newest, peer.Options.Versions.Newest);
        if (node.Links.VersionOf(id) != version)
            return $"speaks protocol {version} with {id}, but believes in {node.Links.VersionOf(id)}";
        var leaders = node.Groups.Select(group => node.Options.NodeOf(node.Find(group)!.Raft.Leader));
        if (node.Links.Follows(id) != leaders.Contains(id))
            return $"is mistaken about whether it follows {id}";
        if (!node.Rpc.IsMember(id) || node.Rpc.IsMember(new NodeId(ReplicaId.Limit - 1)))
            return "is mistaken about whose connections it must keep";

        var traffic = node.Links.Traffic.Single(each => each.Peer == id);
        var limitBytes = node.Others.HeapLimit[id]?.Value;
        return traffic is { SentBytes: > 0, ReceivedBytes: > 0 } && limitBytes == peer.Memory.LimitBytes
            ? null
            : $"counts {traffic.SentBytes} bytes to {id} and {traffic.ReceivedBytes} back, and takes its memory for "
                + $"{limitBytes}";
    }
}
