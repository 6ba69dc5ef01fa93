using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>No release replays a log whose rules it does not know.</summary>
public sealed class RecordedFormatTests
{
    /// <summary>The flags of a command's parts that release 0.4.0 accepts.</summary>
    private const int PartsOfRelease4 = 0b1111;

    [Theory]
    [InlineData(RecordedFormat.First, true)]
    [InlineData(RecordedFormat.OfCheckedRecords, false)]
    public void Release_0_4_0_can_read_only_its_own_record(int protocol, bool isReadable)
    {
        var bytes = RecordOf(protocol);
        Assert.Equal(isReadable, (bytes[1] & ~PartsOfRelease4) == 0);
        Assert.Equal(protocol, KvCommandCodec.Decode(bytes).Parts.Protocol);
    }

    [Theory]
    [InlineData(5, 0)]
    [InlineData(6, 6)]
    [InlineData(7, 7)]
    [InlineData(8, 7)]
    [InlineData(9, 7)]
    public void The_log_records_only_a_format_that_the_release_reads(int protocol, int format) =>
        Assert.Equal(format, RecordedFormat.Of(protocol));

    [Fact]
    public void The_record_of_a_later_release_is_refused() => Assert.Contains(
        "Start a newer release",
        new KvStateMachine(new KvOptions()).WhyUnreadable(RecordOf(RecordedFormat.Newest + 1)),
        StringComparison.Ordinal);

    private static byte[] RecordOf(int protocol) => KvCommandCodec.Encode(
        new KvCommand(KvRequest.BeginHistory, default, new(1), new(1)) { Parts = new() { Protocol = protocol } });
}
