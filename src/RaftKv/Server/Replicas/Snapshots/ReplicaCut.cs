using System.Buffers;
using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Scheduling;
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

    // The piece that IsEmptyAsync has taken from the state.
    private (ArrayBufferWriter<byte> Bytes, bool HasMore)? _first;

    /// <summary>The bytes of the state machine's content so far.</summary>
    public long WrittenBytes => _counter.Bytes;

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        _counter.Destination = writer;
        if (_begun)
            return WriteNextOfState(_counter);
        _begun = true;
        var bytes = ConfigurationCodec.Encode(configuration);
        BinaryPrimitives.WriteInt32LittleEndian(writer.GetSpan(LengthBytes), bytes.Length);
        writer.Advance(LengthBytes);
        writer.Write(bytes);
        return true;
    }

    /// <summary>Waits until the machine has the next piece. On a running node, await it after each one.</summary>
    public async Task WaitAsync()
    {
        try
        {
            if (state is IPausingCut pausing)
                await pausing.WaitAsync();
        }
        catch (IOException failure)
        {
            StateMachineFault.Mark(failure);
            throw;
        }
    }

    /// <summary>Whether the state machine writes nothing at all. Ask before the first piece.</summary>
    public async Task<bool> IsEmptyAsync()
    {
        await WaitAsync();
        var bytes = new ArrayBufferWriter<byte>();
        _first = (bytes, WriteNextOfState(bytes));
        return _first is { Bytes.WrittenCount: 0, HasMore: false };
    }

    public void Dispose() => state.Dispose();

    private bool WriteNextOfState(IBufferWriter<byte> writer)
    {
        if (_first is var (bytes, hasMore))
        {
            _first = null;
            writer.Write(bytes.WrittenSpan);
            return hasMore;
        }

        try
        {
            return state is IPausingCut pausing ? pausing.WriteAvailable(writer) : state.WriteNext(writer);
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
