using System.Buffers;
using System.Buffers.Binary;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// The content of a replica's snapshot: the length of the configuration (4 bytes, little endian), the configuration,
/// and the state machine's content. So the checksums cover the configuration, too.
/// </summary>
internal sealed class ReplicaCut(Configuration configuration, ISnapshotCut state) : ISnapshotCut
{
    public const int LengthBytes = 4;

    private bool _begun;

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        if (_begun)
            return state.WriteNext(writer);
        _begun = true;
        var bytes = ConfigurationCodec.Encode(configuration);
        BinaryPrimitives.WriteInt32LittleEndian(writer.GetSpan(LengthBytes), bytes.Length);
        writer.Advance(LengthBytes);
        writer.Write(bytes);
        return true;
    }

    public void Dispose() => state.Dispose();
}
