using System.Buffers;
using RaftKv.Consensus;

namespace RaftKv.Rigs;

/// <summary>A snapshot of any bytes. Changes are appended to the state before them.</summary>
internal sealed class PlainSnapshot(params byte[] content) : ISnapshotCut, ISnapshotRestore
{
    public const int PieceBytes = 50;

    private int _written;

    public byte[] Content { get; private set; } = content;

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        var bytes = Math.Min(PieceBytes, Content.Length - _written);
        writer.Write(Content.AsSpan(_written, bytes));
        _written += bytes;
        return _written < Content.Length;
    }

    public void Read(ReadOnlySpan<byte> bytes) => Content = [.. Content, .. bytes];

    public void BeginChanges()
    {
    }

    public void Complete()
    {
    }

    public void Dispose()
    {
    }
}
