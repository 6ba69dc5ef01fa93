using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The heap of the server that is running, as far as its class fills it. Real allocations are not repeatable.
/// </summary>
/// <param name="scheduler">Knows the running server.</param>
/// <param name="bytesPerByte">The memory of an instance for each byte of its snapshot.</param>
/// <param name="garbagePerCommand">The temporary objects of each command.</param>
internal sealed class ClassHeaps(Scheduler scheduler, long bytesPerByte, long garbagePerCommand) : IProcessHeap
{
    /// <summary>A server may keep a shadow.</summary>
    private const int Instances = 2;

    private readonly Dictionary<string, Heap> _byServer = [];

    public long UsedBytes => Current.LiveBytes + Current.GarbageBytes;

    public long LiveBytes => Current.LiveBytes;

    private Heap Current
    {
        get
        {
            var server = scheduler.Current?.Name ?? "";
            if (!_byServer.TryGetValue(server, out var heap))
                _byServer.Add(server, heap = new Heap());
            return heap;
        }
    }

    public long BytesOf(InstanceState state) => state.Snapshot.Length * bytesPerByte;

    /// <summary>Notes a command that has led from one state to another.</summary>
    /// <returns>The <see cref="CallOutcome.GrowthBytes"/> of that command.</returns>
    public long Allocate(InstanceState before, InstanceState after, bool isReplay)
    {
        var heap = Current;
        var liveBytes = Instances * BytesOf(after);
        // A shadow replays the commands of the serving instance, which may be ahead.
        heap.LiveBytes = isReplay ? Math.Max(heap.LiveBytes, liveBytes) : liveBytes;
        heap.GarbageBytes += garbagePerCommand;
        var addedBytes = Math.Max(0, after.Snapshot.Length - before.Snapshot.Length);
        return (addedBytes * (bytesPerByte + 1)) + garbagePerCommand;
    }

    public void CollectYoung() => Current.GarbageBytes = 0;

    public void CollectInBackground() => CollectYoung();

    private sealed class Heap
    {
        public long LiveBytes { get; set; }

        public long GarbageBytes { get; set; }
    }
}
