using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Sharding;

public sealed class ShardMapTests
{
    /// <summary>If this changed, clients would no longer find the keys that are stored.</summary>
    [Theory]
    [InlineData("greeting", 2)]
    [InlineData("a", 16)]
    [InlineData("", 3)]
    [InlineData("{}a", 12)]
    public void A_key_stays_in_its_shard_for_ever(string key, int shard) =>
        Assert.Equal(shard, ShardMap.ShardOf(key, 16));

    [Fact]
    public void Keys_with_the_same_text_in_braces_are_in_one_shard()
    {
        Assert.Equal(ShardMap.ShardOf("anna", 999), ShardMap.ShardOf("{anna}mail", 999));
        Assert.Equal(ShardMap.ShardOf("anna", 999), ShardMap.ShardOf("user/{anna}/name{x}", 999));
        Assert.NotEqual(ShardMap.ShardOf("{}a", 999), ShardMap.ShardOf("{}b", 999));
    }

    [Fact]
    public void The_map_is_stored_as_json()
    {
        IReadOnlyList<int> one = [1], both = [1, 4];
        var map = new ShardMap(7, [new(1, "a:1"), new(4, "d:1") { IsLeaving = true }], [one, both]);
        const string Json =
            """{"version":7,"nodes":[{"id":1,"address":"a:1","isLeaving":false},"""
            + """{"id":4,"address":"d:1","isLeaving":true}],"shards":[[1],[1,4]]}""";
        Assert.Equal(Json, Encoding.UTF8.GetString(map.Encode()));
        Assert.Equal(Json, Encoding.UTF8.GetString(ShardMap.Decode(Encoding.UTF8.GetBytes(Json))!.Encode()));
        Assert.Null(ShardMap.Decode("{}"u8.ToArray()));
        Assert.Null(ShardMap.Decode("[1"u8.ToArray()));
    }

    [Theory]
    [InlineData(4, 3, 4)]
    [InlineData(1, 4, 1001)]
    [InlineData(4, 1001, 1004)]
    [InlineData(4, 1004, 2004)]
    public void A_node_gets_a_new_id_each_time_it_joins(int node, int highest, int id)
    {
        var replica = ReplicaId.Next(new(node), new(highest));
        Assert.Equal(id, replica.Value);
        Assert.Equal(new NodeId(node), ReplicaId.NodeOf(replica));
        Assert.Equal(
            (new GroupId(7), replica), ReplicaId.FromStored(ReplicaId.StoredAs(new(7), replica), new(node)));
    }

    [Fact]
    public void Pages_of_several_shards_end_where_the_first_one_ends()
    {
        KvPage[] pages = [Page("h", "a", "d", "g"), Page(null, "b", "e", "z"), Page("f", "c")];
        var results = pages.Select(page => new KvResult(KvStatus.Ok) { Page = page }).ToList();
        Assert.Equal("a b c d e, then f", Text(ShardPages.Merge(results, 0)));
        Assert.Equal("a b, then c", Text(ShardPages.Merge(results, 2)));
        Assert.Equal("b e z", Text(ShardPages.Merge(results[1..2], 0)));

        static KvPage Page(string? next, params string[] keys) =>
            new([.. keys.Select(key => new KvItem(key, default))], next);

        static string Text(KvPage page) =>
            string.Join(' ', page.Items.Select(item => $"{item.Key}"))
            + (page.Next is { } next ? $", then {next}" : "");
    }
}
