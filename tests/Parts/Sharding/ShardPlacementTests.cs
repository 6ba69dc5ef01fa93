using FsCheck.Xunit;
using RaftKv.Client;
using RaftKv.Sharding;
using Xunit;

namespace RaftKv.Parts.Sharding;

public sealed class ShardPlacementTests
{
    /// <summary>Nodes join and leave one after the other, and each change moves only what it must.</summary>
    [Property]
    public void Shards_are_spread_evenly_with_few_moves(byte[] changes)
    {
        var map = New(nodes: 3, shards: 16);
        foreach (var change in changes)
        {
            var id = 1 + (change % 9);
            var isPresent = map.Nodes.Any(node => node.Id == id);
            if (isPresent && map.Nodes.Count == 3)
                continue;
            var former = map;
            map = ShardPlacement.Balance(map with
            {
                Nodes = isPresent
                    ? [.. map.Nodes.Where(node => node.Id != id)]
                    : [.. map.Nodes.Append(new ShardNode(id, $"n{id}"))],
            });
            var load = map.Nodes.Select(node => map.Shards.Count(nodes => nodes.Contains(node.Id))).ToArray();
            Assert.InRange(load.Max() - load.Min(), 0, 1);
            Assert.All(map.Shards, nodes => Assert.Equal(3, nodes.Distinct().Count()));
            var moves = map.Shards.Zip(former.Shards, (now, before) => now.Except(before).Count()).Sum();
            var needed = isPresent
                ? former.Shards.Count(nodes => nodes.Contains(id))
                : map.Shards.Count(nodes => nodes.Contains(id));
            Assert.InRange(moves, needed, needed + map.Nodes.Count);
        }
    }

    [Fact]
    public void A_node_cannot_leave_if_too_few_would_be_left()
    {
        var map = New(nodes: 3, shards: 2);
        var refusal = Assert.Throws<KvRejectedException>(
            () => ShardPlacement.Balance(map with { Nodes = [.. map.Nodes.Skip(1)] }));
        Assert.Equal("Shard 1 has 3 replicas, but only 2 nodes would be left.", refusal.Message);
    }

    private static ShardMap New(int nodes, int shards)
    {
        var ids = Enumerable.Range(1, nodes).ToArray();
        return new(1, [.. ids.Select(id => new ShardNode(id, $"n{id}"))], [.. Enumerable.Repeat(ids, shards)]);
    }
}
