using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>Keys of 40 bytes with values of 200, the example of docs/operate/sizing.md.</summary>
internal static class NumberedKeys
{
    /// <summary>The keys in one transaction.</summary>
    public const int Batch = 125;

    public static RangeRequest All => new() { Key = Bytes("k/"), RangeEnd = Bytes("k0") };

    /// <summary>Consecutive numbers are far apart in the order of the keys, which is the costlier case.</summary>
    public static ByteString KeyOf(int number) => Bytes($"k/{(uint)number * 0x9E3779B1:x8}".PadRight(40, '-'));

    public static ByteString ValueOf(char letter) => Bytes(new string(letter, 200));

    /// <summary>Puts a batch of keys, from a number on.</summary>
    public static TxnRequest Puts(int first, ByteString value)
    {
        var puts = Enumerable.Range(first, Batch).Select(i => new PutRequest { Key = KeyOf(i), Value = value });
        return new TxnRequest { Success = { puts.Select(put => new RequestOp { RequestPut = put }) } };
    }

    /// <summary>Lists all keys in pages, and counts those that have a value.</summary>
    public static async Task<int> CountAsync(GrpcClient client, ByteString value)
    {
        var request = new RangeRequest(All) { Limit = 5_000 };
        var count = 0;
        while (true)
        {
            var page = await client.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser);
            count += page.Kvs.Count(pair => pair.Value == value);
            if (!page.More)
                return count;
            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key, 0]);
        }
    }
}
