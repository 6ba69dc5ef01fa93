using System.Runtime;

namespace RaftKv.Hosting.Nodes;

/// <summary>The objects of this process that have survived the last full garbage collection.</summary>
internal static class LiveHeap
{
    /// <summary>A full collection visits every object, so it must not run all the time.</summary>
    private const int MsBetweenCollections = 5_000;

    /// <summary>From this share of its limit on, the runtime stops all threads to compact the heap.</summary>
    private const int CompactsFromPercent = 90;

    /// <summary>Less garbage than this share of the limit is not worth a full collection.</summary>
    private const int LeastGarbagePercent = 10;

    /// <summary>Each turn of a replica asks for the figure, and the runtime allocates for each answer.</summary>
    private const int MsBetweenReadings = 100;

    private static long _nextCollectionMs;
    private static long _nextReadingMs;
    private static long _recentBytes;

    public static long Bytes
    {
        get
        {
            var blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
            var background = GC.GetGCMemoryInfo(GCKind.Background);
            var promoted = (blocking.Index > background.Index ? blocking : background).PromotedBytes;
            // While a program builds a cache, a background collection can report more than the whole heap has.
            return Math.Min(promoted, GC.GetTotalMemory(forceFullCollection: false));
        }
    }

    /// <summary>The <see cref="Bytes"/> of a moment ago. This is cheap, and starts no collection.</summary>
    public static long RecentBytes
    {
        get
        {
            var now = Environment.TickCount64;
            if (now >= _nextReadingMs)
            {
                _nextReadingMs = now + MsBetweenReadings;
                _recentBytes = Bytes;
            }

            return _recentBytes;
        }
    }

    /// <inheritdoc cref="Platform.NodePlatform.LiveHeapBytes"/>
    public static long Measure(bool wantsCollection)
    {
        if ((wantsCollection && Environment.TickCount64 >= _nextCollectionMs) || IsBackgroundCollectionDue())
        {
            _nextCollectionMs = Environment.TickCount64 + MsBetweenCollections;
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }

        return Bytes;
    }

    /// <summary>
    /// The runtime lets garbage grow up to the limit, and compacting a large heap outlasts an election timeout. So a
    /// collection in the background begins when garbage has taken a third of the room. The rest is for its duration.
    /// </summary>
    private static bool IsBackgroundCollectionDue()
    {
        if (GCSettings.LatencyMode == GCLatencyMode.Batch)
            return false;
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        var live = Bytes;
        var room = (limit / 100 * CompactsFromPercent) - live;
        var growth = GC.GetTotalMemory(forceFullCollection: false) - live;
        return growth > Math.Max(room / 3, limit / 100 * LeastGarbagePercent);
    }
}
