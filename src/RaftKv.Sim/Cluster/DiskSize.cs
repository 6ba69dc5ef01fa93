using RaftKv.Platform;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// The size of a machine's disk, which no exit or restart changes. It has <see cref="FixedBytes"/> in the seeds that
/// know how much their nodes will need. In others it may have <see cref="SpareBytes"/>: it then grows with the files
/// that the node must write, but never for an <see cref="OptionalSnapshot"/>. Such a disk reports no free space,
/// because any figure would be wrong, so only a write finds it full.
/// </summary>
internal sealed class DiskSize(Machine machine)
{
    private const int NoSpace = 28;

    private long _bytes;

    /// <summary>Occurs when the node has learnt its free space.</summary>
    public event Action? Measured;

    /// <inheritdoc cref="DiskFaults.SizeBytes"/>
    public long FixedBytes { get => Volume.Faults.SizeBytes; set => Volume.Faults.SizeBytes = value; }

    /// <summary>The free space after the disk has grown; 0: the disk is endless.</summary>
    public long SpareBytes { get; set; }

    /// <summary>Whether the disk has a size, or a fault has filled it.</summary>
    public bool IsLimited => SpareBytes > 0 || Volume.Faults.CapacityBytes < long.MaxValue;

    /// <summary>Whether the node may have met the limit of its disk.</summary>
    public bool HasBeenShort { get; private set; }

    private SimVolume Volume => machine.Disk.Volume;

    /// <summary>The free space that the node sees. As on a real disk, its earlier writes have taken theirs.</summary>
    public ValueTask<long> MeasureFreeBytesAsync() => Volume.Faults.CapacityBytes == long.MaxValue
        ? new(MeasureFreeBytes())
        : machine.Disk.MeasureAsync(MeasureFreeBytes);

    /// <summary>Changes the free space, as another program on the same disk would.</summary>
    public void LeaveFree(long bytes) => _bytes = Volume.UsedBytes + bytes;

    /// <summary>Records that the node may have met the limit of its disk.</summary>
    public void NoteLimit() => HasBeenShort |= IsLimited;

    /// <summary>Whether a failure is the refusal of a snapshot, and this disk can be its cause.</summary>
    public bool Explains(Exception failure) => HasBeenShort && IsRefusal(failure);

    /// <summary>Whether a server has refused a snapshot for lack of room.</summary>
    public static bool IsRefusal(Exception failure) =>
        failure.Message.Contains(DiskFullException.Refusal, StringComparison.Ordinal);

    /// <summary>Keeps a file that the node has just opened within the size.</summary>
    public IDiskFile Limit(string name, IDiskFile file) =>
        SpareBytes > 0 && OptionalSnapshot.Is(name, machine)
            ? new LimitedFile(this, Subdirectory.PrefixOf(machine.Directory) + name, file)
            : file;

    private long MeasureFreeBytes()
    {
        NoteLimit();
        var capacity = Volume.Faults.CapacityBytes;
        var freeBytes = capacity == long.MaxValue ? capacity : Math.Max(0, capacity - Volume.UsedBytes);
        Measured?.Invoke();
        return freeBytes;
    }

    private long GrownBytes()
    {
        if (SpareBytes == 0)
            return long.MaxValue;
        if (Volume.UsedBytes > _bytes)
            _bytes = Volume.UsedBytes + SpareBytes;
        return _bytes;
    }

    /// <summary>The bytes that a file could have, beside all others.</summary>
    private long RoomOf(string name) =>
        GrownBytes() - Volume.UsedBytes + (Volume.Files.GetValueOrDefault(name)?.Length ?? 0);

    private sealed class LimitedFile(DiskSize disk, string name, IDiskFile file) : IDiskFile
    {
        private bool _isFull;

        public long Length => file.Length;

        IDirectReader? IDiskFile.OpenDirect() => file.OpenDirect();

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination) => file.ReadAsync(offset, destination);

        public void Write(long offset, ReadOnlyMemory<byte> data)
        {
            if (TryGrow(offset + data.Length))
                file.Write(offset, data);
        }

        public void SetLength(long length)
        {
            if (TryGrow(length))
                file.SetLength(length);
        }

        public async ValueTask FlushAsync()
        {
            await file.FlushAsync();
            if (_isFull)
                throw new IOException($"{name}: no space is left on the disk", NoSpace);
        }

        public void Dispose() => file.Dispose();

        private bool TryGrow(long length)
        {
            _isFull |= length > disk.RoomOf(name);
            return !_isFull;
        }
    }
}
