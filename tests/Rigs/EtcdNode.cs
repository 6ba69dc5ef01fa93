using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Rigs;

/// <summary>A cluster of one node in this process, with a client of its etcd API.</summary>
public sealed class EtcdNode : LocalNode
{
    internal GrpcClient Client { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        Client = new GrpcClient(Endpoint);
        await Eventually.HoldsAsync("the node serves the etcd API", async () =>
        {
            try
            {
                await PutAsync("ready", "");
                return true;
            }
            catch (Exception failure) when (failure is HttpRequestException or GrpcFailure)
            {
                return false;
            }
        });
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Client.Dispose();
    }

    internal static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.UTF8);

    /// <returns>The revision.</returns>
    internal async Task<long> PutAsync(string key, string value, long lease = 0)
    {
        var request = new PutRequest { Key = Bytes(key), Value = Bytes(value), Lease = lease };
        return (await Client.CallAsync("/etcdserverpb.KV/Put", request, PutResponse.Parser)).Header.Revision;
    }

    /// <summary>Puts many keys, 128 at each revision.</summary>
    internal Task PutAllAsync(IEnumerable<string> keys) => Parallel.ForEachAsync(
        keys.Chunk(128), new ParallelOptions { MaxDegreeOfParallelism = 8 },
        async (chunk, _) => await TransactAsync(new TxnRequest
        {
            Success = { chunk.Select(key => new RequestOp { RequestPut = new PutRequest { Key = Bytes(key) } }) },
        }));

    /// <summary>The end of the range of all keys with a prefix.</summary>
    internal static ByteString EndOf(string prefix) => Bytes(prefix[..^1] + (char)(prefix[^1] + 1));

    internal Task<DeleteRangeResponse> DeleteAllAsync(string prefix) => Client.CallAsync(
        "/etcdserverpb.KV/DeleteRange", new DeleteRangeRequest { Key = Bytes(prefix), RangeEnd = EndOf(prefix) },
        DeleteRangeResponse.Parser);

    internal Task<TxnResponse> TransactAsync(TxnRequest request) =>
        Client.CallAsync("/etcdserverpb.KV/Txn", request, TxnResponse.Parser);

    internal Task<CompactionResponse> CompactAsync(long revision) => Client.CallAsync(
        "/etcdserverpb.KV/Compact", new CompactionRequest { Revision = revision }, CompactionResponse.Parser);

    /// <summary>Makes a call by JSON.</summary>
    internal async Task<(int Status, string Body)> PostAsync(string path, string body)
    {
        using var http = new HttpClient();
        using var content = new StringContent(body);
        using var response = await http.PostAsync(new Uri($"http://{Endpoint}/{path}"), content);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    internal Task<RangeResponse> RangeAsync(RangeRequest request) =>
        Client.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser);
}
