using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Server;

/// <summary>A client's count of all keys leaves out the cluster's own, however small a page is.</summary>
public sealed class InternalKeyFilterTests
{
    [Fact]
    public void A_count_hides_more_internal_keys_than_fit_into_a_page()
    {
        var store = new KvStateMachine(new KvOptions { Limits = new KvLimits { MaxScanItems = 1 } });
        var open = new KvCommand(KvRequest.OpenSession, new ClientId(1), new(1), new(1));
        var client = store.Apply(new LogIndex(1), open).Session!.Client;
        KvKey[] keys = [Internal((byte)'a'), Internal((byte)'b'), "k"];
        foreach (var (at, key) in keys.Index())
        {
            var number = new RequestId((ulong)at + 1);
            store.Apply(new LogIndex(at + 2), new KvCommand(KvRequest.Put(key, "v"), client, number, number));
        }

        store.Apply(new LogIndex(5), new KvCommand(KvRequest.BeginHistory, default, new(1), new(1)));
        var count = KvRequest.Scan(new KvScan { CountOnly = true });
        var result = store.Query(count);

        Assert.Equal(3, result.Page!.Count);
        Assert.Equal(1, new InternalKeyFilter(store).Filter(count, result).Page!.Count);
    }

    private static KvKey Internal(byte name) => new((byte[])[.. InternalKeys.All.Prefix.Span, name]);
}
