using System.Buffers;

namespace RaftKv.Consensus;

/// <summary>Snapshots for state machines with a small state, which is written and read in one piece.</summary>
public static class SmallState
{
    /// <summary>A cut with these bytes as its content.</summary>
    public static ISnapshotCut Cut(ReadOnlyMemory<byte> content) => new FullCut(content);

    /// <summary>Collects the bytes of a snapshot and passes them on when all have arrived.</summary>
    public static ISnapshotRestore Restore(Action<ReadOnlyMemory<byte>> replace) => new FullRestore(replace);

    private sealed class FullCut(ReadOnlyMemory<byte> content) : ISnapshotCut
    {
        public bool WriteNext(IBufferWriter<byte> writer)
        {
            writer.Write(content.Span);
            return false;
        }

        public void Dispose()
        {
        }
    }

    private sealed class FullRestore(Action<ReadOnlyMemory<byte>> replace) : ISnapshotRestore
    {
        private readonly ArrayBufferWriter<byte> _content = new();

        public void Read(ReadOnlySpan<byte> bytes) => _content.Write(bytes);

        public void Complete() => replace(_content.WrittenMemory);
    }
}
