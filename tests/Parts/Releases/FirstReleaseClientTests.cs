using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Releases;

public sealed class FirstReleaseClientTests
{
    /// <summary>The first bytes that a client of 34dd2e9 sends.</summary>
    private static readonly byte[] _hello =
        Convert.FromHexString("0A00000001000000000000000000000007501FE408011206726166746B76");

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    [InlineData(26)]
    public void An_old_client_and_the_log_are_told_to_rebuild_it(int split)
    {
        var log = new FakeLogger();
        using var world = new RpcWorld(logging: log);
        var client = world.Stranger();
        client.Send(_hello.AsSpan(0, split));
        client.Send(_hello.AsSpan(split));
        client.Other.DeliverOne();
        client.Other.DeliverOne();

        Assert.Contains("first release (34dd2e9)", Assert.Single(log.Lines), StringComparison.Ordinal);
        var frame = Assert.Single(client.Inbound).AsSpan();
        Assert.Equal(frame.Length - 20, BinaryPrimitives.ReadInt32LittleEndian(frame));
        Assert.Equal((int)FrameKind.HelloReply, BinaryPrimitives.ReadInt32LittleEndian(frame[4..]));
        Assert.Equal(
            Crc32C.Append(0, [.. frame[..16], .. frame[20..]]), BinaryPrimitives.ReadUInt32LittleEndian(frame[16..]));
        Assert.True(Hello.TryReadReply(frame[20..], out _, out var refusal, out _));
        Assert.Contains("rebuild clients", refusal, StringComparison.Ordinal);
    }
}
