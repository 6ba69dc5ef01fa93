namespace RaftKv.Hosting.Nodes;

/// <summary>The objects of this process that have survived the last full garbage collection.</summary>
internal static class LiveHeap
{
    /// <summary>A full collection visits every object, so it must not run all the time.</summary>
    private const int MsBetweenCollections = 5_000;

    private static long _nextCollectionMs;

    public static long Bytes
    {
        get
        {
            var blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
            var background = GC.GetGCMemoryInfo(GCKind.Background);
            return (blocking.Index > background.Index ? blocking : background).PromotedBytes;
        }
    }

    /// <inheritdoc cref="Platform.NodePlatform.LiveHeapBytes"/>
    public static long Measure(bool wantsCollection)
    {
        if (wantsCollection && Environment.TickCount64 >= _nextCollectionMs)
        {
            _nextCollectionMs = Environment.TickCount64 + MsBetweenCollections;
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }

        return Bytes;
    }
}
