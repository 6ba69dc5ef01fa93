using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>Decoding a request and encoding a response take no memory that the account does not know.</summary>
public sealed class EncodingMemoryTests
{
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 3)]
    public async Task Decoding_allocates_about_what_it_has_reserved(bool isJson, int withGarbage)
    {
        var random = new Random(1);
        await DecodeAsync(isJson, Puts(count: 2, valueBytes: 5_000), new MemoryAccount());
        for (var round = 0; round < 20; round++)
        {
            var count = 1 << random.Next(15);
            var request = Puts(count, valueBytes: random.Next(20_000, 1_000_000) / count);

            var (reserved, allocated) = await DecodeAsync(isJson, request, new MemoryAccount());

            Assert.InRange(allocated, reserved / 4, reserved * withGarbage);
        }
    }

    [Theory]
    [InlineData(false, 50_000, "etcdserver: too many requests")]
    [InlineData(true, 50_000, "etcdserver: too many requests")]
    [InlineData(false, 300_000, "etcdserver: too many operations in txn request")]
    [InlineData(true, 300_000, "etcdserver: too many operations in txn request")]
    public async Task Many_empty_messages_are_refused_before_they_are_decoded(bool isJson, int count, string error)
    {
        var request = new TxnRequest { Compare = { Enumerable.Repeat(new Compare(), count) } };

        var refusal = await Assert.ThrowsAsync<EtcdException>(() => DecodeAsync(isJson, request, new(40_000_000)));

        Assert.Equal(error, refusal.Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_response_is_sent_in_chunks_with_the_same_content(bool isJson)
    {
        var value = ByteString.CopyFrom([.. Enumerable.Range(0, 100_001).Select(i => (byte)i)]);
        var pair = new RaftKv.Etcd.Protocol.KeyValue { Value = value, Lease = -1 };
        var range = new RangeResponse { Header = new(), Kvs = { Enumerable.Repeat(pair, 30) }, More = true, Count = 9 };
        ResponseOp[] parts = [new() { ResponsePut = new() }, new() { ResponseRange = range }];
        var response = new TxnResponse { Succeeded = true, Responses = { parts } };
        using var sent = new SentBytes();
        using var call = HttpCalls.NewCall(isJson, [], sent);

        await call.WriteAsync(response, default);
        await call.FlushAsync(default);

        Assert.InRange(sent.LongestFlush, 1, 200_000);
        if (isJson)
            Assert.Equal(JsonText.Format(response), Encoding.UTF8.GetString(sent.ToArray()));
        else
            Assert.Equal(response, TxnResponse.Parser.ParseFrom(sent.ToArray().AsSpan(5)));
    }

    [Fact]
    public void A_long_text_becomes_json_in_short_pieces()
    {
        var name = string.Concat(Enumerable.Repeat("a \"\U0001F600", 50_000));
        var response = new AuthUserListResponse { Users = { name, "", "short" } };

        var pieces = JsonText.PiecesOf(response).ToList();

        Assert.Equal(JsonText.Format(response), string.Concat(pieces));
        Assert.InRange(pieces.Max(piece => piece.Length), 1, 42_000);
    }

    private static TxnRequest Puts(int count, int valueBytes)
    {
        var put = new PutRequest { Key = ByteString.CopyFrom(1), Value = ByteString.CopyFrom(new byte[valueBytes]) };
        return new TxnRequest { Success = { Enumerable.Repeat(new RequestOp { RequestPut = put }, count) } };
    }

    private static async Task<(long Reserved, long Allocated)> DecodeAsync(
        bool isJson, TxnRequest request, MemoryAccount account)
    {
        var body = isJson
            ? Encoding.UTF8.GetBytes(JsonText.Format(request))
            : [0, .. Enumerable.Reverse(BitConverter.GetBytes(request.CalculateSize())), .. request.ToByteArray()];
        using var call = HttpCalls.NewCall(isJson, body, Stream.Null);
        call.Memory = new MemoryHold(account, MemoryUse.Requests);
        var before = GC.GetAllocatedBytesForCurrentThread();
        await call.ReadAsync(TxnRequest.Parser, further: null, default);
        return (call.Memory.Bytes, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    private sealed class SentBytes : MemoryStream
    {
        private long _flushed;

        public long LongestFlush { get; private set; }

        public override void Flush() => (_flushed, LongestFlush) = (Length, Math.Max(LongestFlush, Length - _flushed));
    }
}
