using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Etcd;

public sealed class LongEncodingTests
{
    [Theory]
    [InlineData("list", 500, true)]
    [InlineData("list", 20_000, false)]
    [InlineData("watch", 500, true)]
    [InlineData("watch", 20_000, false)]
    [InlineData("transaction", 500, true)]
    [InlineData("transaction", 20_000, false)]
    public async Task Only_a_response_with_few_keys_is_measured_on_the_thread_pool(string kind, int count, bool onPool)
    {
        var keys = Enumerable.Repeat(new RaftKv.Etcd.Protocol.KeyValue { Key = ByteString.CopyFrom(1) }, count);
        var range = new RangeResponse();
        var inner = new TxnResponse { Responses = { new ResponseOp { ResponseRange = new() { Kvs = { keys } } } } };
        var pool = new Crossing(run => ThreadPool.QueueUserWorkItem(_ => run()));
        using var sent = new FirstFlush();
        using var http = HttpCalls.NewCall(isJson: false, [], sent);
        var call = new HandedCall(http, pool, pool);

        if (kind == "list")
            await call.WriteListAsync(new ListResponse(range, range.Kvs, RangeResponse.KvsFieldNumber, keys));
        else if (kind == "watch")
            call.Write(new WatchResponse { Events = { keys.Select(key => new Event { Kv = key }) } });
        else
            call.Write(new TxnResponse { Responses = { new ResponseOp { ResponseTxn = inner } } });
        await call.FlushAsync();

        Assert.Equal(onPool, sent.WasOnPool);
    }

    private sealed class FirstFlush : MemoryStream
    {
        public bool? WasOnPool { get; private set; }

        public override void Flush() => WasOnPool ??= Thread.CurrentThread.IsThreadPoolThread;
    }
}
