using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>A scratch file whose reads can take time. As on a real disk, the loop of its node waits for them.</summary>
/// <param name="world">The world.</param>
/// <param name="machine">The machine with the disk.</param>
/// <param name="onRead">Lets the time of one read pass.</param>
/// <param name="onBlocked">Learns of each call that meets a hanging disk.</param>
internal sealed class TimedScratchFile(SimWorld world, Machine machine, Action onRead, Action<string> onBlocked)
    : IScratchFile
{
    private readonly IScratchFile _file = machine.Disk.CreateScratchFile();

    public void Read(long offset, Span<byte> destination)
    {
        onRead();
        Block("reads");
        _file.Read(offset, destination);
    }

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        Block("writes");
        _file.Write(offset, data);
    }

    public void Discard(long offset, long length)
    {
        Block("shrinks");
        _file.Discard(offset, length);
    }

    public void Dispose() => _file.Dispose();

    /// <inheritdoc/>
    public override string ToString() => $"{_file}";

    private void Block(string call)
    {
        if (machine.Host.DiskFaults.HangsUntilTicks > world.Now.Ticks)
            onBlocked(call);
    }
}
