using RaftKv.KeyValue;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Wire;

internal static class WireOperations
{
    /// <summary>Writes a request that fits into one frame.</summary>
    public static byte[] Request(KvCommand command)
    {
        Assert.True(CommandCodec.TryWrite(new FrameWriter(), 1, command, out var frame, out _));
        return frame.ToArray();
    }

    /// <summary>Converts an operation to its name in the protocol.</summary>
    public static RaftKv.Wire.Protocol.Request.Types.Operation OnTheWire(this KvOperation operation) =>
        (RaftKv.Wire.Protocol.Request.Types.Operation)operation;
}
