using FsCheck.Xunit;
using RaftKv.Client;
using RaftKv.Server;
using RaftKv.Sharding;
using Xunit;

namespace RaftKv.Parts.Sharding;

public sealed class ShardBalancerTests
{
    private const int Quota = 100;

    /// <summary>Nodes join and leave one after the other, and each change moves only what it must.</summary>
    [Property]
    public void Empty_shards_are_spread_evenly_with_the_fewest_moves(byte[] changes)
    {
        var map = New(nodes: 3, [.. Enumerable.Repeat("123", 16)]);
        foreach (var change in changes)
        {
            var id = 1 + (change % 9);
            var isPresent = map.Nodes.Any(node => node.Id == id);
            if (isPresent && map.Nodes.Count == 3)
                continue;
            var former = map;
            map = isPresent ? Leave(map, id, NodeSurvey.Blank(map)) : Join(map, id, NodeSurvey.Blank(map));
            if (isPresent)
                AssertNoEmptierNodeWasPassedOver(former, map);
            else
                Assert.All(map.Nodes, node => Assert.InRange(CountOf(node.Id, map), 0, CountOf(id, map) + 1));
            Assert.All(map.Shards, nodes => Assert.Equal(3, nodes.Distinct().Count()));
            var moves = map.Shards.Zip(former.Shards, (now, before) => now.Except(before).Count()).Sum();
            Assert.Equal(CountOf(id, isPresent ? former : map), moves);
        }
    }

    [Property]
    public void A_join_moves_only_to_the_joiner_and_does_not_fill_it(byte[] sizes)
    {
        var map = New(nodes: 5, [.. Enumerable.Range(0, sizes.Length + 1).Select(PlaceOf)]);
        var survey = Survey(map, [0, .. sizes.Select(size => size % 60)]);

        var next = Join(map, 6, survey);

        Assert.All(ShardPlacement.Receivers(map, next), node => Assert.Equal(6, node));
        Assert.InRange(survey.FullnessOf(6, next)!.Value, 0, 0.99);
        Assert.All(next.Shards, nodes => Assert.Equal(2, nodes.Distinct().Count()));

        static string PlaceOf(int index) => $"{1 + (index % 5)}{1 + ((index + 2) % 5)}";
    }

    [Fact]
    public void A_joiner_relieves_every_full_node()
    {
        var map = New(nodes: 3, "1", "1", "1", "2", "2", "2", "3", "3", "3");
        var survey = Survey(map, 60, 20, 20, 50, 30, 20, 70, 20, 10);

        var next = Join(map, 4, survey);

        Assert.All([1, 2, 3, 4], node => Assert.InRange(survey.FullnessOf(node, next)!.Value, 0.6, 0.8));
    }

    [Fact]
    public void A_leaver_gives_its_large_shard_to_the_emptiest_node_however_many_shards_that_has()
    {
        var map = New(nodes: 3, "1", "2", "2", "2", "3");

        var next = Leave(map, 3, Survey(map, 70, 5, 5, 5, 60));

        Assert.Equal("1 2 2 2 2", Text(next));
    }

    [Fact]
    public void A_node_passes_a_shard_of_the_leaver_on_to_make_room_for_another()
    {
        var map = New(nodes: 4, "34", "24", "1", "2", "3");
        var survey = Survey(map, 30, 29, 60, 35, 59);

        var next = Leave(map, 4, survey);

        Assert.Equal("23 12 1 2 3", Text(next));
    }

    [Fact]
    public void A_node_that_was_leaving_keeps_the_shards_whose_new_node_has_died()
    {
        var map = New(nodes: 3, "3", "2");
        var survey = Survey(map, 90, 10) with { Voters = [[1], [2]], Silent = [map.Nodes[2]] };
        var leaving = map with { Nodes = [map.Nodes[0] with { IsLeaving = true }, .. map.Nodes.Skip(1)] };

        Assert.EndsWith("`shards join 1 n1` undoes the move.", ShardReports.Stall(leaving, survey, shard: 1));
        Assert.EndsWith("`shards move 1 1` undoes the move.", ShardReports.Stall(map, survey, shard: 1));
        Assert.Null(ShardReports.Stall(map, survey, shard: 2));
        Assert.Equal("1 2", Text(ShardBalancer.Join(map, survey, [1])));
    }

    [Fact]
    public void A_node_cannot_leave_if_too_few_would_be_left()
    {
        var map = New(nodes: 3, "123", "123");
        var refusal = Assert.Throws<KvRejectedException>(() => Leave(map, 1, NodeSurvey.Blank(map)));
        Assert.Equal("Shard 1 has 3 replicas, but only 2 nodes would be left.", refusal.Message);
    }

    /// <summary>A node that has all shards of the leaver gets none, however few it has.</summary>
    private static void AssertNoEmptierNodeWasPassedOver(ShardMap former, ShardMap map)
    {
        foreach (var (now, before) in map.Shards.Zip(former.Shards))
        {
            foreach (var other in map.Nodes.Select(node => node.Id).Except(now))
                Assert.All(now.Except(before), node => Assert.InRange(CountOf(node, map), 0, CountOf(other, map) + 1));
        }
    }

    private static ShardMap Join(ShardMap map, int id, NodeSurvey survey) =>
        ShardBalancer.Join(map with { Nodes = [.. map.Nodes.Append(new ShardNode(id, $"n{id}"))] }, survey, [id]);

    private static ShardMap Leave(ShardMap map, int id, NodeSurvey survey) =>
        ShardBalancer.Leave(map with { Nodes = [.. map.Nodes.Where(node => node.Id != id)] }, survey);

    private static int CountOf(int node, ShardMap map) => map.Shards.Count(nodes => nodes.Contains(node));

    private static string Text(ShardMap map) => string.Join(' ', map.Shards.Select(nodes => string.Concat(nodes)));

    /// <summary>Each digit of a place is a node.</summary>
    private static ShardMap New(int nodes, params string[] places) => new(
        1, [.. Enumerable.Range(1, nodes).Select(id => new ShardNode(id, $"n{id}"))],
        [.. places.Select(place => place.Select(digit => digit - '0').ToArray())]);

    private static NodeSurvey Survey(ShardMap map, params int[] sizes) => NodeSurvey.Blank(map) with
    {
        Rooms = Enumerable.Range(1, 9).ToDictionary(id => id, _ => new NodeCapacity(Quota, 0)),
        Sizes = [.. sizes.Select(size => new StoreSize(size, 0))],
    };
}
