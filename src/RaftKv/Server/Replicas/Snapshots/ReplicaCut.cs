using System.Buffers;
using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// The content of a replica's snapshot: the length of the configuration (4 bytes, little endian), the configuration,
/// and the state machine's content. So the checksums cover the configuration, too.
/// </summary>
internal sealed class ReplicaCut(Configuration configuration, ISnapshotCut state) : ISnapshotCut
{
    public const int LengthBytes = 4;

    private readonly CountingWriter _counter = new();
    private bool _begun;

    /// <summary>The bytes of the state machine's content so far.</summary>
    public long WrittenBytes => _counter.Bytes;

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        _counter.Destination = writer;
        if (_begun)
            return WriteNextOfState();
        _begun = true;
        var bytes = ConfigurationCodec.Encode(configuration);
        BinaryPrimitives.WriteInt32LittleEndian(writer.GetSpan(LengthBytes), bytes.Length);
        writer.Advance(LengthBytes);
        writer.Write(bytes);
        return true;
    }

    /// <summary>Waits until an asynchronous machine has the next piece, so that the loop does not spin.</summary>
    public Task WaitAsync() => (state as AsyncCut)?.WaitAsync() ?? Task.CompletedTask;

    public void Dispose() => state.Dispose();

    private bool WriteNextOfState()
    {
        try
        {
            return state.WriteNext(_counter);
        }
        catch (IOException failure)
        {
            StateMachineFault.Mark(failure);
            throw;
        }
    }

    private sealed class CountingWriter : IBufferWriter<byte>
    {
        public IBufferWriter<byte>? Destination { get; set; }

        public long Bytes { get; private set; }

        public void Advance(int count)
        {
            Bytes += count;
            Destination!.Advance(count);
        }

        public Memory<byte> GetMemory(int sizeHint = 0) => Destination!.GetMemory(sizeHint);

        public Span<byte> GetSpan(int sizeHint = 0) => Destination!.GetSpan(sizeHint);
    }
}
