using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The API has etcd's limits unless an operator has set others. Those of a Clerk stay as they are.</summary>
public sealed class LimitTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    private const string TooLarge = "3 etcdserver: request is too large";
    private const string TooMany = "3 etcdserver: too many operations in txn request";

    [Fact]
    public async Task A_node_serves_although_its_own_keys_are_longer_than_the_limit()
    {
        var limited = new EtcdNode { Configure = options => options.MaxKeyBytes = 5 };
        await limited.InitializeAsync();
        try
        {
            await limited.PutAsync("short", "v");
            Assert.Equal(TooLarge, await FailureAsync(limited.PutAsync("longer", "v")));
        }
        finally
        {
            await limited.DisposeAsync();
        }
    }

    [Fact]
    public async Task Every_member_takes_large_keys_values_and_transactions()
    {
        await using var cluster = await EtcdCluster.StartStableAsync();
        for (var id = 1; id <= 3; id++)
        {
            var key = Bytes($"{id}".PadRight(50_000, 'k'));
            var request = Transaction(128);
            request.Success[0] = new() { RequestPut = new() { Key = key, Value = Bytes(new string('v', 1_400_000)) } };
            request.Success[1] = new() { RequestRange = new() { Key = key } };
            var response = await cluster[id].CallAsync("/etcdserverpb.KV/Txn", request, TxnResponse.Parser);
            Assert.Equal(1_400_000, response.Responses[1].ResponseRange.Kvs[0].Value.Length);
            var read = await cluster[id].CallAsync(
                "/etcdserverpb.KV/Range", new RangeRequest { Key = key }, RangeResponse.Parser);
            Assert.Equal(response.Responses[1].ResponseRange.Kvs, read.Kvs);
        }
    }

    [Fact]
    public async Task Beyond_a_limit_the_texts_are_those_of_etcd()
    {
        Assert.Equal(TooMany, await FailureAsync(node.TransactAsync(Transaction(129))));
        Assert.Equal(TooLarge, await FailureAsync(node.PutAsync("k", new string('v', 1_600_000))));
        Assert.Equal(
            "8 grpc: received message larger than max (2200008 vs. 2097152)",
            await FailureAsync(node.PutAsync("k", new string('v', 2_200_000))));
        await node.PutAsync("k", new string('v', 1_400_000));
        await Assert.ThrowsAsync<KvRejectedException>(
            async () => await node.Clerk.PutAsync("k", new string('v', 1_400_000)));
    }

    [Fact]
    public async Task Limits_of_an_operator_apply()
    {
        var limited = new EtcdNode
        {
            Configure = options => (options.MaxKeyBytes, options.MaxValueBytes, options.EtcdMaxTransactionOperations,
                options.EtcdMaxRequestBytes) = (20, 100, 200, 10_000),
        };
        await limited.InitializeAsync();
        try
        {
            var key = new string('k', 20);
            await limited.PutAsync(key, new string('v', 100));
            Assert.Equal(1, (await limited.RangeAsync(new RangeRequest { Key = Bytes(key) })).Count);
            Assert.Equal(TooLarge, await FailureAsync(limited.PutAsync(key + "k", "")));
            Assert.Equal(TooLarge, await FailureAsync(limited.PutAsync("k", new string('v', 101))));
            Assert.True((await limited.TransactAsync(Transaction(200))).Succeeded);
            Assert.Equal(TooMany, await FailureAsync(limited.TransactAsync(Transaction(201))));
            Assert.Equal(TooLarge, await FailureAsync(limited.TransactAsync(Transaction(1000))));
        }
        finally
        {
            await limited.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_large_range_is_refused_while_another_has_the_memory()
    {
        var limited = new EtcdNode { Configure = options => options.EtcdRangeMegabytes = 1 };
        await limited.InitializeAsync();
        try
        {
            for (var i = 0; i < 16; i++)
                await limited.PutAsync($"big/{i}", new string('v', 1_000_000));
            var all = new RangeRequest { Key = Bytes("big/"), RangeEnd = EndOf("big/") };
            using var slow = new GrpcClient(limited.Endpoint);
            await using (var unread = await slow.OpenAsync("/etcdserverpb.KV/Range", RangeResponse.Parser))
            {
                await unread.WriteAsync(all);
                await unread.Begun;
                Assert.Equal("8 etcdserver: too many requests", await FailureAsync(limited.RangeAsync(all)));
                Assert.Single((await limited.RangeAsync(new RangeRequest { Key = Bytes("big/1") })).Kvs);
                Assert.Equal(16, (await unread.ReadAsync())!.Kvs.Count);
                Assert.Null(await unread.ReadAsync());
            }

            Assert.Equal(16, (await limited.RangeAsync(all)).Kvs.Count);
        }
        finally
        {
            await limited.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_range_of_any_size_is_deleted_at_one_revision()
    {
        await node.PutAllAsync(Enumerable.Range(0, 100_001).Select(i => $"many/{i}"));
        var before = await node.PutAsync("other", "");
        var response = await node.DeleteAllAsync("many/");
        Assert.Equal((100_001, before + 1), (response.Deleted, response.Header.Revision));
    }

    /// <summary>A transaction with this many items in each of its three lists.</summary>
    private static TxnRequest Transaction(int count)
    {
        var keys = Enumerable.Range(0, count).Select(i => Bytes($"t{i}")).ToArray();
        var puts = keys.Select(key => new RequestOp { RequestPut = new() { Key = key } });
        return new TxnRequest
        {
            Compare = { keys.Select(key => new Compare { Key = Bytes("absent"), Version = 0 }) },
            Success = { puts },
            Failure = { puts },
        };
    }

    private static async Task<string> FailureAsync(Task call) =>
        (await Assert.ThrowsAsync<GrpcFailure>(() => call)).Message;
}
