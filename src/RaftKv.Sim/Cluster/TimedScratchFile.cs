using RaftKv.KeyValue;

namespace RaftKv.Sim.Cluster;

/// <summary>A scratch file whose reads can take time. As on a real disk, the loop of its node waits for them.</summary>
/// <param name="file">The file.</param>
/// <param name="onRead">Lets the time of one read pass.</param>
internal sealed class TimedScratchFile(IScratchFile file, Action onRead) : IScratchFile
{
    public void Read(long offset, Span<byte> destination)
    {
        onRead();
        file.Read(offset, destination);
    }

    public void Write(long offset, ReadOnlySpan<byte> data) => file.Write(offset, data);

    public void Discard(long offset, long length) => file.Discard(offset, length);

    public void Dispose() => file.Dispose();

    /// <inheritdoc/>
    public override string ToString() => $"{file}";
}
