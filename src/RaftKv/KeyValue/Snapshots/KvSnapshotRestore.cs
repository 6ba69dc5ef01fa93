using System.Buffers;
using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>Restores a state block by block. Only one block is in memory in addition to the restored state.</summary>
/// <param name="options">The options of the store.</param>
/// <param name="reservedBytes">The memory that the account holds for the new state already.</param>
/// <param name="replace">Gets the complete state.</param>
internal sealed class KvSnapshotRestore(KvOptions options, long reservedBytes, Action<KvState> replace)
    : ISnapshotRestore, ILazyRestore
{
    private readonly ArrayBufferWriter<byte> _block = new();
    private readonly KvSnapshotReader _reader = new(options);
    private readonly ColdReads _cold = new();

    // The offset in the present file, less the accepted bytes.
    private long _shift;

    /// <summary>The bytes of the complete blocks so far.</summary>
    public long AcceptedBytes { get; private set; }

    /// <summary>Whether the state keeps history. The first block says it.</summary>
    public bool HasHistory => _reader.State.HasHistory;

    private SavedValues? Saved => _reader.State.Scratch?.Saved;

    public bool TryBeLazy(long bytes) => _reader.State.Scratch is { } space && SavedValues.TryBegin(space, bytes);

    public void BeginFile(IDirectReader file, long offset, IDisposable loan)
    {
        _shift = offset - AcceptedBytes;
        if (Saved is { } saved)
            saved.BeginFile(file, loan);
        else
            loan.Dispose();
    }

    /// <summary>Frees the memory and the scratch file of a restore that will not be completed.</summary>
    public void Abandon() => _reader.State.Close();

    public async Task WaitAsync()
    {
        await _cold.LoadAsync();
        while (options.ValueMemory is { IsCongested: true } values)
            await values.Unwritten.WaitAsync();
    }

    public void Read(ReadOnlySpan<byte> bytes)
    {
        using var cold = _cold.Enter(_reader.State);
        while (!bytes.IsEmpty)
        {
            if (_block.WrittenCount < sizeof(int))
            {
                Take(ref bytes, sizeof(int));
                continue;
            }

            var length = BinaryPrimitives.ReadInt32LittleEndian(_block.WrittenSpan);
            if (length <= 0)
                throw new InvalidDataException($"Malformed key-value snapshot: a block of {length} bytes.");
            Take(ref bytes, sizeof(int) + (long)length);
            if (_block.WrittenCount < sizeof(int) + (long)length)
                continue;
            Saved?.Block = (_block.WrittenMemory, _shift + AcceptedBytes);
            _reader.ReadBlock(_block.WrittenSpan[sizeof(int)..]);
            Saved?.Block = default;
            AcceptedBytes += _block.WrittenCount;
            _block.ResetWrittenCount();
            if (!_reader.State.IsClosed)
                _reader.State.Memory.MeasureRestore(reservedBytes);
        }
    }

    public void BeginChanges()
    {
        RequireCompleteBlocks();
        _reader.BeginChanges();
    }

    public void Complete()
    {
        RequireCompleteBlocks();
        var state = _reader.Complete();
        state.Unsaved.Restart();
        replace(state);
    }

    private void RequireCompleteBlocks()
    {
        if (_block.WrittenCount > 0)
            throw new InvalidDataException("Malformed key-value snapshot: the last block is cut off.");
    }

    private void Take(ref ReadOnlySpan<byte> bytes, long until)
    {
        var taken = (int)Math.Min(bytes.Length, until - _block.WrittenCount);
        _block.Write(bytes[..taken]);
        bytes = bytes[taken..];
    }
}
