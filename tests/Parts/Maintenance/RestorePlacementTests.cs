using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Scheduling;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Maintenance;

/// <summary>Which nodes of a restored store get which shards, and whether they fit.</summary>
public sealed class RestorePlacementTests
{
    [Fact]
    public void As_many_nodes_get_the_former_shares_and_a_known_id_keeps_its_own()
    {
        VerifiedPart[] parts = [Part(50, 1, 2, 1004), Part(1, 1, 2, 3), Part(1, 2003)];

        Assert.Equal("2 4 9 | 2 3 9 | 3", Place(parts, [2, 3, 4, 9]));
    }

    [Fact]
    public void A_large_shard_gets_its_nodes_for_itself()
    {
        VerifiedPart[] parts = [Part(10, 1, 2), Part(90, 1, 2), Part(10, 1, 2), Part(10, 1, 2)];

        Assert.Equal("3 4 | 1 2 | 3 4 | 3 4", Place(parts, [1, 2, 3, 4]));
    }

    [Theory]
    [InlineData(4, null, "1 2 3 | 1 2 4 | 1 3 4 | 2 3 4")]
    [InlineData(2, null, "1 2 | 1 2 | 1 2 | 1 2")]
    [InlineData(3, 1, "1 | 2 | 3 | 1")]
    [InlineData(4, 4, "1 2 3 4 | 1 2 3 4 | 1 2 3 4 | 1 2 3 4")]
    public void Empty_shards_are_spread_with_their_copies_or_the_given_ones(int nodes, int? copies, string expected)
    {
        VerifiedPart[] parts = [.. Enumerable.Repeat(Part(0, 1, 2, 3), 4)];

        Assert.Equal(expected, Place(parts, [.. Enumerable.Range(1, nodes)], copies));
    }

    [Theory]
    [InlineData(70, 50, false, false)]
    [InlineData(80, 10, true, false)]
    [InlineData(70, 62, true, false)]
    [InlineData(70, 71, true, true)]
    public void A_full_node_is_not_yet_too_small(long quotaBytes, long heapBytes, bool fills, bool isTooLarge)
    {
        var node = new KvOptions { Memory = new MemoryAccount(100), Limits = new KvLimits { MaxStoreBytes = 75 } };
        var size = new StoreSize(quotaBytes, heapBytes);

        Assert.Equal(fills, NodeCapacity.Of(node).FullnessWith(size) >= 1);
        Assert.Equal(isTooLarge, NodeCapacity.Of(node).WhyTooSmallFor(size) is not null);
        Assert.Null(NodeCapacity.Of(new KvOptions()).WhyTooSmallFor(size));
    }

    private static VerifiedPart Part(long megabytes, params int[] voters) =>
        new(1, default, 0, MembersOf(voters), 0, 0, 0, new StoreSize(megabytes << 20, 0));

    private static Configuration MembersOf(int[] ids) => Configuration.Of(ids.Select(id => new NodeId(id)));

    private static string Place(VerifiedPart[] parts, int[] nodes, int? copies = null) => string.Join(
        " | ", new RestorePlacement(parts, MembersOf(nodes), copies).Shards.Select(ids => string.Join(' ', ids)));
}
