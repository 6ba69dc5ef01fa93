using FsCheck;
using FsCheck.Xunit;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

[Properties(Arbitrary = [typeof(KvCommands)])]
public sealed class CommandCodecTests
{
    private const string Head = "04000000000000000000";

    [Property]
    public void Decoding_restores_the_encoded_command(KvCommand command) =>
        Assert.Equal(Describe(command), Describe(KvCommandCodec.Decode(KvCommandCodec.Encode(command))));

    [Fact]
    public void A_command_with_more_operations_than_any_client_may_send_is_refused_before_they_are_read()
    {
        var gets = Enumerable.Repeat(KvRequest.Get("k"), KvLimits.HighestTransactionOperations + 1).ToArray();
        var command = KvCommands.Of(KvRequest.Transact(new KvTransaction([], gets, [])));

        var error = Assert.Throws<InvalidDataException>(() => KvCommandCodec.Decode(KvCommandCodec.Encode(command)));

        Assert.Contains("the limit is 10000", error.Message, StringComparison.Ordinal);
    }

    /// <summary>A client can set every field of a request, whatever the operation.</summary>
    [Property]
    public void Fields_of_another_operation_do_not_make_a_command_unreadable(KvCommand command, PositiveInt lease)
    {
        var request = command.Request with { Lease = lease.Get, ReturnPrevious = true };

        KvCommandCodec.Decode(KvCommandCodec.Encode(command with { Request = request }));
    }

    [Fact]
    public void Request_ids_use_all_64_bits()
    {
        var command = Put("a", "b", client: ulong.MaxValue, request: ulong.MaxValue, first: ulong.MaxValue);

        Assert.Equal(new RequestId(ulong.MaxValue), KvCommandCodec.Decode(KvCommandCodec.Encode(command)).RequestId);
    }

    [Property]
    public void Every_proper_prefix_is_refused(KvCommand command)
    {
        var bytes = KvCommandCodec.Encode(command);
        for (var length = 0; length < bytes.Length; length++)
            Assert.Throws<InvalidDataException>(() => KvCommandCodec.Decode(bytes.AsMemory(0, length)));
    }

    [Property]
    public void Bytes_after_the_end_are_refused(KvCommand command, byte extra)
    {
        var longer = KvCommandCodec.Encode(command).Append(extra).ToArray();

        Assert.Throws<InvalidDataException>(() => KvCommandCodec.Decode(longer));
    }

    [Property(MaxTest = 1000)]
    public bool Corrupted_bytes_are_refused_or_decode_to_another_command(KvCommand command, int at, byte with)
    {
        var bytes = KvCommandCodec.Encode(command);
        bytes[(uint)at % (uint)bytes.Length] = with;
        try
        {
            return KvCommandCodec.Encode(KvCommandCodec.Decode(bytes)).AsSpan().SequenceEqual(bytes);
        }
        catch (InvalidDataException)
        {
            return true;
        }
    }

    /// <summary>Otherwise a follower would accept a command that stops it when it is applied.</summary>
    [Fact]
    public void A_check_finds_the_same_problems_as_decoding()
    {
        var put = KvCommandCodec.Encode(new KvCommand(KvRequest.Put("key", new byte[3]), new(7), new(2), new(1)));
        for (var at = 0; at < put.Length; at++)
        {
            Compare(put[..at]);
            for (var value = 0; value <= byte.MaxValue; value++)
                Compare([.. put[..at], (byte)value, .. put[(at + 1)..]]);
        }

        static void Compare(byte[] bytes) => Assert.Equal(
            Record.Exception(() => KvCommandCodec.Decode(bytes))?.Message,
            Record.Exception(() => KvCommandCodec.Check(bytes))?.Message);
    }

    [Property(Arbitrary = [typeof(WireRecords)])]
    public void Any_command_survives_the_log(KvCommand command)
    {
        var bytes = KvCommandCodec.Encode(command with { RequestId = new(1), FirstUnacknowledged = new(1) });
        Assert.Equal(bytes, KvCommandCodec.Encode(KvCommandCodec.Decode(bytes)));
    }

    [InlineData("", "version at byte 0 is cut off")]
    [InlineData("04FFFFFFFFFFFFFFFFFF01", "time at byte 11 is 18446744073709551615 ms")]
    [InlineData("0400", "client id at byte 2 is cut off")]
    [InlineData(Head + "8000", "request id at byte 12 is an overlong number")]
    [InlineData(Head + "FFFFFFFFFFFFFFFFFF02", "request id at byte 20 exceeds 64 bits")]
    [InlineData(Head + "0101", "first unacknowledged request at byte 12 lies below request 1")]
    [InlineData(Head + "010000", "operation at byte 13 is 0")]
    [InlineData(Head + "01003F", "operation at byte 13 is 63")]
    [InlineData(Head + "01000205", "key at byte 14 is 5, but only 0 bytes remain")]
    [InlineData(Head + "010005016B02", "expected value at byte 16 is 2, neither 0 nor 1")]
    [InlineData(Head + "010006000000FFFFFFFF0F", "limit at byte 21 is 4294967295")]
    [InlineData(Head + "010007FF01", "number of compares at byte 15 is 255, but only 0 bytes remain")]
    [InlineData(Head + "01000700010C05", "operation at byte 17 is a Compact in a transaction")]
    [InlineData(Head + "01000700010501" + "6B0000", "operation at byte 20 is a CompareAndSwap in a transaction")]
    [InlineData(Head + "0100060000000000", "MaxScanItems at byte 18 is 0")]
    [InlineData(Head + "010003016B017600FFFFFFFF0F", "MaxValueBytes at byte 23 is 4294967295")]
    [InlineData(Head + "0100080100", "session timeout at byte 15 is 0 ms")]
    [Theory]
    public void A_decoding_error_names_the_position_and_the_reason(string hex, string expected)
    {
        var error = Assert.Throws<InvalidDataException>(() => KvCommandCodec.Decode(Convert.FromHexString(hex)));

        Assert.Equal($"Malformed command: {expected}.", error.Message);
    }
}
