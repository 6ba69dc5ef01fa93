using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;
using SortOrder = RaftKv.Etcd.Protocol.RangeRequest.Types.SortOrder;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Ranges that take more than one page of the store.</summary>
public sealed class RangeTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    [Fact]
    public async Task A_range_with_many_deleted_keys_is_complete()
    {
        await node.PutAllAsync([.. Keys("d/a", 10), .. Keys("d/m", 21_000), .. Keys("d/z", 10)]);
        var request = All("d/");
        request.Revision = (await node.DeleteAllAsync("d/m")).Header.Revision;
        await node.PutAsync("other", "");
        var found = await node.RangeAsync(request);
        Assert.Equal((20, 20, false), (found.Count, found.Kvs.Count, found.More));
    }

    [Fact]
    public async Task A_range_of_the_present_is_of_one_revision_while_others_write_and_compact()
    {
        await node.PutAllAsync(Keys("c/", 5000));
        using var stop = new CancellationTokenSource();
        var changing = ChangeAsync();
        for (var i = 0; i < 20; i++)
        {
            var found = await node.RangeAsync(All("c/"));
            Assert.Equal(found.Count, found.Kvs.Count);
            Assert.InRange(found.Kvs.Max(item => item.ModRevision), 1, found.Header.Revision);
        }

        await stop.CancelAsync();
        await changing;

        async Task ChangeAsync()
        {
            while (!stop.IsCancellationRequested)
            {
                await node.CompactAsync((await node.DeleteAllAsync("c/04999")).Header.Revision);
                await node.CompactAsync(await node.PutAsync("c/04999", ""));
            }
        }
    }

    [Theory]
    [InlineData(1, true, 1, "l/02499")]
    [InlineData(1500, true, 1500, "l/01000")]
    [InlineData(1500, false, 1500, "l/01499")]
    [InlineData(2500, false, 2500, "l/02499")]
    [InlineData(long.MaxValue, false, 2500, "l/02499")]
    public async Task Limit_and_order_apply_to_all_pages(long limit, bool descends, int keys, string last)
    {
        await node.PutAllAsync(Keys("l/", 2500));
        var request = All("l/");
        (request.Limit, request.SortOrder) = (limit, descends ? SortOrder.Descend : SortOrder.None);
        var found = await node.RangeAsync(request);
        Assert.Equal(
            (2500, keys, keys < 2500, last),
            (found.Count, found.Kvs.Count, found.More, found.Kvs[^1].Key.ToStringUtf8()));
        var (_, json) = await node.PostAsync("v3/kv/range", JsonFormatter.Default.Format(request));
        Assert.Equal(found, RangeResponse.Parser.ParseJson(json));
    }

    private static IEnumerable<string> Keys(string prefix, int count) =>
        Enumerable.Range(0, count).Select(i => $"{prefix}{i:00000}");

    private static RangeRequest All(string prefix) => new() { Key = Bytes(prefix), RangeEnd = EndOf(prefix) };
}
