using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Results that are larger than a message between members.</summary>
public sealed class LargeResultTests
{
    private const int Keys = 20;

    [Fact]
    public async Task Every_member_answers_transactions_and_deletions_of_any_size()
    {
        await using var cluster = await EtcdCluster.StartStableAsync();
        var value = ByteString.CopyFrom(new byte[1_000_000]);
        var all = new RequestOp { RequestRange = new RangeRequest { Key = Bytes("big/"), RangeEnd = EndOf("big/") } };
        for (var i = 0; i < Keys; i++)
            await cluster[1].CallAsync(
                "/etcdserverpb.KV/Put", new PutRequest { Key = Bytes($"big/{i}"), Value = value }, PutResponse.Parser);

        for (var id = 1; id <= 3; id++)
        {
            var put = new RequestOp { RequestPut = new PutRequest { Key = Bytes($"big/new{id}"), Value = value } };
            var read = await TransactAsync(id, all);
            var written = await TransactAsync(id, all, put, all);
            Assert.Equal(
                [Keys + id - 1, Keys + id - 1, Keys + id],
                read.Concat(written).Select(range => range.Kvs.Count(kv => kv.Value == value)));
        }

        var deleted = await cluster[2].CallAsync(
            "/etcdserverpb.KV/DeleteRange",
            new DeleteRangeRequest { Key = Bytes("big/"), RangeEnd = EndOf("big/"), PrevKv = true },
            DeleteRangeResponse.Parser);
        Assert.Equal((Keys + 3, Keys + 3), (deleted.Deleted, deleted.PrevKvs.Count(kv => kv.Value == value)));

        async Task<IEnumerable<RangeResponse>> TransactAsync(int id, params RequestOp[] operations) =>
            (await cluster[id].CallAsync(
                "/etcdserverpb.KV/Txn", new TxnRequest { Success = { operations } }, TxnResponse.Parser))
            .Responses.Select(answer => answer.ResponseRange).OfType<RangeResponse>();
    }
}
