using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Sim.Checks;

/// <summary>Checks the first map of a restored store against the manual.</summary>
internal static class PromisedPlacement
{
    /// <summary>Up to this size of a backup, the number of shards decides how full a node is.</summary>
    private const int SmallBackupBytes = 100_000;

    /// <param name="map">The map.</param>
    /// <param name="former">The members that each shard had.</param>
    /// <param name="copies">The value of <c>--copies</c>.</param>
    /// <param name="backupBytes">The size of the backup.</param>
    public static void Check(ShardMap map, IReadOnlyList<Configuration> former, int? copies, int backupBytes)
    {
        int[][] before = [.. former.Select(old => old.Voters.Select(id => ReplicaId.NodeOf(id).Value).ToArray())];
        foreach (var (index, nodes) in map.Shards.Index())
        {
            var promised = copies ?? Math.Min(before[index].Length, map.Nodes.Count);
            Promise.Placement.Require(
                nodes.Count == promised,
                $"the restore makes {nodes.Count} copies of shard {index + 1}, not {promised}");
        }

        var shares = SharesOf(before);
        var isRepeated = shares.SequenceEqual(SharesOf(map.Shards));
        var hasAsManyNodes = shares.Length == map.Nodes.Count;
        Promise.Placement.Require(
            isRepeated || !hasAsManyNodes || copies is not null, "a restore onto as many nodes regroups the shards");
        int[] loads = [.. map.Nodes.Select(node => map.Shards.Count(nodes => nodes.Contains(node.Id)))];
        Promise.Placement.Require(
            (isRepeated && hasAsManyNodes) || backupBytes > SmallBackupBytes || loads.Max() - loads.Min() <= 1,
            $"after a restore, the nodes have {string.Join(", ", loads)} shards");
    }

    /// <summary>The shards of each node, whatever its id is.</summary>
    private static string[] SharesOf(IEnumerable<IReadOnlyList<int>> shards)
    {
        var shares =
            from shard in shards.Index()
            from node in shard.Item
            group shard.Index by node into share
            select string.Join(' ', share);
        return [.. shares.Order(StringComparer.Ordinal)];
    }
}
