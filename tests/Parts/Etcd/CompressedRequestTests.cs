using System.Buffers.Binary;
using System.IO.Compression;
using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>Requests that a client of gRPC has compressed with gzip.</summary>
public sealed class CompressedRequestTests
{
    private const int MaxBytes = 3 << 19;

    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    [InlineData(MaxBytes - 10)]
    public async Task A_request_that_fits_is_accepted_even_if_gzip_makes_it_longer(int valueBytes)
    {
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        var put = new PutRequest { Value = ByteString.CopyFrom(value) };
        using var call = NewCall(Frame(Pack(put)), new MemoryAccount());

        Assert.Equal(put, await call.ReadAsync(PutRequest.Parser, further: null, default));
    }

    [Theory]
    [InlineData(MaxBytes, 0, "request is too large")]
    [InlineData(20_000_000, 0, "larger than max")]
    [InlineData(1_000_000, 10_000_000, "too many requests")]
    public async Task A_request_beyond_the_limit_or_the_memory_is_never_unpacked(int bytes, int heapBytes, string error)
    {
        using var call = NewCall(Frame(Pack(Zeros(bytes))), new MemoryAccount(heapBytes));

        await AssertRefusedCheaplyAsync(call, error);
    }

    [Fact]
    public async Task A_trailer_that_understates_the_length_gets_no_more_memory()
    {
        var packed = Pack(Zeros(20_000_000));
        BinaryPrimitives.WriteInt32LittleEndian(packed.AsSpan(^4), 10);
        using var call = NewCall(Frame(packed), new MemoryAccount());

        await AssertRefusedCheaplyAsync(call, "failed to decompress");
    }

    [Fact]
    public async Task A_short_message_with_a_damaged_end_is_not_called_too_large()
    {
        using var call = NewCall(Frame([.. Pack(Zeros(100)), .. "junk"u8]), new MemoryAccount());

        await AssertRefusedCheaplyAsync(call, "failed to decompress");
    }

    [Fact]
    public async Task A_call_outside_the_account_unpacks_no_long_request()
    {
        using var call = NewCall(Frame(Pack(Zeros(1_000_000))), account: null);

        await AssertRefusedCheaplyAsync(call, "request is too large");
    }

    [Fact]
    public async Task The_unpacked_requests_of_a_stream_count_together()
    {
        var frame = Frame(Pack(Zeros(2_000)));
        using var call = NewCall([.. Enumerable.Repeat(frame, 100).SelectMany(bytes => bytes)], new MemoryAccount());
        var further = new Queue<IMessage>();

        await call.ReadAsync(PutRequest.Parser, further, default);

        Assert.Equal(99, further.Count);
        Assert.InRange(call.Memory!.Bytes, 100 * 2_000, 1_000_000);
    }

    [Fact]
    public async Task Many_empty_messages_are_counted_after_unpacking_and_keep_no_memory_when_refused()
    {
        var request = new TxnRequest { Compare = { Enumerable.Repeat(new Compare(), 50_000) } };
        using var call = NewCall(Frame(Pack(request)), new MemoryAccount(40_000_000));

        var refusal = await Assert.ThrowsAsync<EtcdException>(
            async () => await call.ReadAsync(TxnRequest.Parser, further: null, default));

        Assert.Equal("etcdserver: too many requests", refusal.Message);
        Assert.InRange(call.Memory!.Bytes, 0, MemoryAccount.SmallBytes);
    }

    [Fact]
    public async Task No_cut_or_damaged_message_becomes_another_request()
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("key"), Lease = 7, PrevKv = true };
        var packed = Pack(put);
        for (var at = 0; at < packed.Length; at++)
        {
            byte[] flipped = [.. packed];
            flipped[at] ^= 1;
            foreach (var damaged in (byte[][])[packed[..at], flipped])
            {
                using var call = NewCall(Frame(damaged), new MemoryAccount());
                var failure = await Record.ExceptionAsync(
                    async () => Assert.Equal(put, await call.ReadAsync(PutRequest.Parser, further: null, default)));
                Assert.True(failure is null or EtcdException, $"{failure}");
            }
        }
    }

    [Theory]
    [InlineData("snappy", "Decompressor is not installed")]
    [InlineData("identity", "compressed flag set")]
    public async Task Another_encoding_is_refused(string encoding, string error)
    {
        using var call = NewCall(Frame(Pack(Zeros(1))), new MemoryAccount(), encoding);

        await AssertRefusedCheaplyAsync(call, error);
    }

    private static async Task AssertRefusedCheaplyAsync(HttpCall call, string error)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var refusal = await Assert.ThrowsAsync<EtcdException>(
            async () => await call.ReadAsync(PutRequest.Parser, further: null, default));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 500_000);
        Assert.Contains(error, refusal.Message, StringComparison.Ordinal);
    }

    private static PutRequest Zeros(int bytes) => new() { Value = UnsafeByteOperations.UnsafeWrap(new byte[bytes]) };

    private static byte[] Pack(IMessage request)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal))
            gzip.Write(request.ToByteArray());
        return packed.ToArray();
    }

    private static byte[] Frame(byte[] packed)
    {
        byte[] frame = [1, 0, 0, 0, 0, .. packed];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), packed.Length);
        return frame;
    }

    private static HttpCall NewCall(byte[] body, MemoryAccount? account, string encoding = "gzip")
    {
        var call = HttpCalls.NewCall(isJson: false, body, Stream.Null, encoding);
        call.Memory = account is null ? null : new MemoryHold(account, MemoryUse.Requests);
        return call;
    }
}
