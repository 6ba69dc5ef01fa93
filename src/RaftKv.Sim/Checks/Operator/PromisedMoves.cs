using RaftKv.Client;

namespace RaftKv.Sim.Checks;

/// <summary>The manual's promises about the map that <c>join</c>, <c>leave</c> or <c>balance</c> writes.</summary>
internal static class PromisedMoves
{
    /// <summary>Whether each shard has as many copies as before, and all on nodes that stay.</summary>
    public static bool KeepsCopies(ShardMap old, ShardMap map) =>
        map.Shards.Select(nodes => nodes.Count).SequenceEqual(old.Shards.Select(nodes => nodes.Count))
        && !map.Shards.SelectMany(nodes => nodes).Except(Staying(map)).Any();

    /// <summary>Whether no other node gets a shard.</summary>
    public static bool MovesOnlyTo(int node, ShardMap old, ShardMap map) =>
        map.Shards.Zip(old.Shards).All(shard => shard.First.Except(shard.Second).All(id => id == node));

    /// <summary>Whether no other node loses a shard.</summary>
    public static bool MovesOnlyFrom(int node, ShardMap old, ShardMap map) => MovesOnlyTo(node, map, old);

    /// <summary>Whether a node has at most one shard fewer than any other.</summary>
    public static bool HasItsPart(int node, ShardMap map) =>
        map.Nodes.All(other => CountOf(other.Id, map) <= CountOf(node, map) + 1);

    /// <summary>Whether no copy that has moved could have gone to a node with fewer shards.</summary>
    public static bool FillsEmptiestNodes(ShardMap old, ShardMap map) => map.Shards.Zip(old.Shards).All(
        shard => shard.First.Except(shard.Second).All(
            node => Staying(map).Except(shard.First).All(other => CountOf(node, map) <= CountOf(other, map) + 1)));

    public static IEnumerable<int> Staying(ShardMap map) =>
        map.Nodes.Where(node => !node.IsLeaving).Select(node => node.Id);

    private static int CountOf(int node, ShardMap map) => map.Shards.Count(nodes => nodes.Contains(node));
}
