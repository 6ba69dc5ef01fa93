using RaftKv.Consensus;
using RaftKv.Hosting.Nodes;
using RaftKv.Storage;

namespace RaftKv.Node.Startup;

/// <summary>
/// Suspends the garbage collector while a large store is loaded. Nearly all new objects stay, so the collections would
/// free nothing, and take a third of the time.
/// </summary>
internal sealed class LoadingHeap : IDisposable
{
    private const long LargeSnapshotsBytes = 64L << 20;

    /// <summary>The rest of the heap is for a store that does not fit, whose values become garbage.</summary>
    private const int PartOfHeap = 4;

    private LoadingHeap()
    {
    }

    /// <summary>Suspends the collector for as many bytes as the snapshots in a directory have.</summary>
    /// <returns><see langword="null"/> if the store is small, or the runtime has refused.</returns>
    public static LoadingHeap? TryBegin(string directory)
    {
        if (!Directory.Exists(directory))
            return null;
        // Shards do not count. The first ones serve while the others load, so their node must not pause at the end.
        var snapshots = new DirectoryInfo(directory).EnumerateFiles()
            .Where(file => SnapshotHeader.TryParseName(file.Name, out var group, out _) && group == GroupId.First);
        var bytes = Math.Min(snapshots.Sum(file => file.Length), NodeMemory.LimitBytes / PartOfHeap);
        return bytes >= LargeSnapshotsBytes && GC.TryStartNoGCRegion(bytes + (bytes / 8), lohSize: bytes / 8)
            ? new LoadingHeap()
            : null;
    }

    /// <summary>Moves the store into the oldest generation. Later, those two long pauses would hold up calls.</summary>
    public void Dispose()
    {
        // A collection also lets the runtime resume its own, if it has not done that yet.
        GC.Collect(generation: 0);
        GC.Collect(generation: 1);
    }
}
