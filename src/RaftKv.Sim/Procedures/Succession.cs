using RaftKv.Client;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>The steps that a restore and a recovery share: one cluster ends, and another takes its place.</summary>
internal static class Succession
{
    /// <summary>Judges the calls of etcd's clients, because the next cluster may lack some of them.</summary>
    /// <returns>The end of an order that explains them; null if there is none.</returns>
    public static Instant? EndHistory(EtcdWorkload etcd, BackupProcedures backups)
    {
        backups.Finish();
        var last = etcd.EndHistory();
        foreach (var backup in backups.Saved)
            backup.History ??= last;
        return last;
    }

    /// <summary>Stops all nodes of the cluster, and installs the newest release.</summary>
    /// <returns>The newest version of the map that a node has known; 0 without shards.</returns>
    public static long StopAll(Site site, BackupProcedures backups)
    {
        backups.Finish();
        var nodes = site.Cluster.AllNodes;
        var version = nodes.Max(node => node.Shards?.Map?.Version ?? 0);
        site.Retired.AddRange(
            nodes.Where(KnownCluster.IsVoter).Select(node => (node, node.Directory, node.Id, site.Cluster)));
        site.InAnyOrder(nodes, node => node.Stop());
        site.Troubles.HelpLearner();
        site.UpgradeAll();
        // Each answer that the clients get from now on must come from the next cluster.
        foreach (var link in site.World.Network.Links)
            site.World.Network.BreakConnections(link.From, link.To);
        var broken = site.World.Nodes.SelectMany(host => host.Connections).Where(each => each.IsHalfOpen).ToList();
        site.World.Sleep(site.ElectionTimeout / 4);
        // The end of a connection travels like a message, and may be late.
        if (broken.Exists(connection => connection.IsOpen))
            site.World.Await("the end of the old connections", () => !broken.Exists(connection => connection.IsOpen));
        return version;
    }

    /// <summary>Requires a map of all new nodes, which clients prefer to the old ones.</summary>
    /// <returns>The map; null without shards.</returns>
    public static ShardMap? CheckMap(Site site, long oldVersion)
    {
        if (site.Cluster.Shards == 0)
            return null;
        ShardMap? map = null;
        site.Insist("the first map", async clerk => map = await clerk.GetShardMapAsync());
        int[] ids = [.. site.Cluster.Nodes.Select(node => node.Id).Order()];
        Promise.Placement.Require(
            map?.Shards.Count == site.Cluster.Shards && map.Nodes.Select(node => node.Id).SequenceEqual(ids),
            $"the first map of {site.Cluster} does not have its shards and nodes");
        foreach (var shard in site.Cluster.Stores)
        {
            int[] holders = [.. ids.Where(id => site.Cluster.Groups[shard].ReplicasOf(id).Any())];
            Promise.Placement.Require(
                map.Shards[shard - 1].SequenceEqual(holders),
                $"shard {shard} begins on the nodes {string.Join(", ", holders)}, and not where the first map says");
        }

        Promise.Revisions.Require(
            map.Version > oldVersion, $"the map of {site.Cluster} has version {map.Version}, after {oldVersion}");
        return map;
    }
}
