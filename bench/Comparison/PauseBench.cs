using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>The longest pause of a small get beside each heavy request, on one member, in its CPU time.</summary>
internal sealed class PauseBench(EtcdServers server)
{
    /// <summary>The watches resume so many changes in the past.</summary>
    public const int FewestKeys = 20_000;

    private const int Watches = 1_000;

    // Decoding a million keys would stop this process, and the bystander with it.
    private static readonly MessageParser<Empty> _discard = Empty.Parser.WithDiscardUnknownFields(true);
    private static readonly RangeRequest _all = new() { Key = Bytes("k/"), RangeEnd = Bytes("k0") };

    public static async Task RunAsync(int keys, IEnumerable<string> programs)
    {
        HeapProbe.Install();
        foreach (var program in programs)
        {
            using var server = await StartAsync(program, 1);
            using var bystander = new Bystander(server);
            var bench = new PauseBench(server);
            // A small store first, so that the runtime compiles each request.
            await bench.MeasureAsync(bystander, FewestKeys, TextWriter.Null);
            Console.WriteLine(program);
            Console.WriteLine($"{"",-36}\tCPU s\tpauses in ms: median, longest without the runtime, longest");
            await bench.MeasureAsync(bystander, keys, Console.Out);
        }
    }

    private async Task MeasureAsync(Bystander bystander, int keys, TextWriter output)
    {
        await CallAsync("KV/Put", new PutRequest { Key = Bytes("x") });
        var empty = await RevisionAsync();
        await RowAsync("writing the keys", () => server.FillAsync(keys, valueBytes: 64));
        var filled = await RevisionAsync();
        foreach (var (name, request) in Reads(empty))
            await RowAsync(name, () => CallAsync(request is TxnRequest ? "KV/Txn" : "KV/Range", request));
        var keysOnly = new RangeRequest(_all) { KeysOnly = true };
        await RowAsync("4 lists of keys at once", () =>
            Task.WhenAll(Enumerable.Range(0, 4).Select(_ => CallAsync("KV/Range", keysOnly))));
        await RowAsync("1,000 watches resume", () => ResumeWatchesAsync(filled - (FewestKeys / 128), keys));
        await RowAsync("hash", () => CallAsync("Maintenance/HashKV", new HashKVRequest()));
        await RowAsync("snapshot", () => CallAsync("Maintenance/Snapshot", new SnapshotRequest()));
        var delete = new DeleteRangeRequest { Key = _all.Key, RangeEnd = _all.RangeEnd };
        await RowAsync("deleting all: gets must wait", () => CallAsync("KV/DeleteRange", delete));
        await CallAsync("KV/Put", new PutRequest { Key = Bytes("x") });
        var compact = new CompactionRequest { Revision = await RevisionAsync() };
        await RowAsync("compaction, for 3 s", () => Task.WhenAll(CallAsync("KV/Compact", compact), Task.Delay(3_000)));

        async Task RowAsync(string name, Func<Task> request) =>
            await output.WriteLineAsync($"{name,-36}\t{await bystander.WatchAsync(request)}");
    }

    private static IEnumerable<(string Name, IMessage Request)> Reads(long past)
    {
        var get = new RequestOp { RequestRange = new() { Key = Bytes("x"), Revision = past } };
        var compare = new Compare { Key = _all.Key, RangeEnd = _all.RangeEnd, Version = 1 };
        yield return ("list", _all);
        yield return ("list of keys", new RangeRequest(_all) { KeysOnly = true });
        yield return ("the 10 newest keys", new RangeRequest(_all)
        {
            Limit = 10,
            SortTarget = RangeRequest.Types.SortTarget.Mod,
            SortOrder = RangeRequest.Types.SortOrder.Descend,
        });
        yield return ("count in the past", new RangeRequest(_all) { CountOnly = true, Revision = past });
        yield return ("128 gets in the past", new TxnRequest { Success = { Enumerable.Repeat(get, 128) } });
        yield return ("2 compares of all keys", new TxnRequest { Compare = { compare, compare } });
    }

    private async Task<long> RevisionAsync() => (await StatusAsync(server.Endpoints[0])).Header.Revision;

    private async Task CallAsync(string method, IMessage request)
    {
        await using var call = await server.Leader.OpenAsync($"/etcdserverpb.{method}", _discard);
        await call.WriteAsync(request);
        call.EndRequests();
        while (await call.ReadAsync() is not null)
        {
        }
    }

    /// <summary>Watches each of the last keys from before its creation.</summary>
    private async Task ResumeWatchesAsync(long revision, int keys)
    {
        await using var call = await server.Leader.OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
        for (var key = keys - Watches; key < keys; key++)
        {
            var create = new WatchCreateRequest { Key = Bytes($"k/{key:d7}"), StartRevision = revision };
            await call.WriteAsync(new WatchRequest { CreateRequest = create });
        }

        for (var events = 0; events < Watches;)
            events += (await call.ReadAsync())!.Events.Count;
    }
}
