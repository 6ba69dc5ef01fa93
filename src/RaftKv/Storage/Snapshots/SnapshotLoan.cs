using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Reads the stream of a snapshot's file at any offset, without its checksums. The reader needs its own. The file stays
/// until the loan is disposed and its reads have ended.
/// </summary>
internal sealed class SnapshotLoan : IDirectReader, IDisposable
{
    private readonly SnapshotFile _snapshot;
    private readonly IDirectReader _file;

    public SnapshotLoan(SnapshotFile snapshot, IDirectReader file)
    {
        (_snapshot, _file) = (snapshot, file);
        snapshot.Borrowers++;
    }

    public void Read(long offset, Span<byte> destination) => ReadChunks(offset, destination, mayBlock: true);

    public bool TryRead(long offset, Span<byte> destination) => ReadChunks(offset, destination, mayBlock: false);

    public async ValueTask RunAsync(Action operations)
    {
        _snapshot.Borrowers++;
        try
        {
            await _file.RunAsync(operations);
        }
        finally
        {
            _snapshot.Borrowers--;
        }
    }

    public void Dispose() => _snapshot.Borrowers--;

    /// <inheritdoc/>
    public override string ToString() => _snapshot.Name;

    private bool ReadChunks(long offset, Span<byte> destination, bool mayBlock)
    {
        var chunkBytes = _snapshot.Header.ChunkBytes;
        while (!destination.IsEmpty)
        {
            var (chunk, skipped) = Math.DivRem(offset, chunkBytes);
            var place = SnapshotHeader.OffsetOf(chunk, chunkBytes) + skipped;
            var part = destination[..(int)Math.Min(destination.Length, chunkBytes - skipped)];
            if (mayBlock)
                _file.Read(place, part);
            else if (!_file.TryRead(place, part))
                return false;
            offset += part.Length;
            destination = destination[part.Length..];
        }

        return true;
    }
}
