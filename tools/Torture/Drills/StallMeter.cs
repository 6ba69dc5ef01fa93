using System.Diagnostics;
using RaftKv.Torture.Loads;

namespace RaftKv.Torture.Drills;

/// <summary>Notices when the machine keeps the members waiting for a processor or a flush.</summary>
internal static class StallMeter
{
    /// <summary>A member that starts competes with itself and with the controls, so a half is usual.</summary>
    private const double MostStarvedPart = 0.8;

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _longestFlush = TimeSpan.FromSeconds(1);

    /// <returns>The first stall until the token ends; <see langword="null"/> if there was none.</returns>
    public static async Task<string?> FindAsync(DrillCluster cluster, string directory, CancellationToken end)
    {
        using var file = File.OpenHandle(Path.Combine(directory, "stall-meter"), FileMode.Create, FileAccess.Write);
        var before = ReadStarvedTimes(cluster);
        while (!end.IsCancellationRequested)
        {
            var began = Stopwatch.GetTimestamp();
            await Task.Delay(_interval, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var flushBegan = Stopwatch.GetTimestamp();
            await RandomAccess.WriteAsync(file, new byte[1], 0, CancellationToken.None);
            RandomAccess.FlushToDisk(file);
            if (Stopwatch.GetElapsedTime(flushBegan) is var flush && flush > _longestFlush)
                return $"a flush has taken {flush.TotalSeconds:f1} s";
            var after = ReadStarvedTimes(cluster);
            var starved = after.Where(thread => before.ContainsKey(thread.Key))
                .Select(thread => thread.Value - before[thread.Key]).DefaultIfEmpty().Max();
            if (Stopwatch.GetElapsedTime(began) is var all && all >= _interval && starved > all * MostStarvedPart)
                return $"a member has waited for a processor for {starved.TotalSeconds:f1} of {all.TotalSeconds:f1} s";
            before = after;
        }

        return null;
    }

    private static Dictionary<string, TimeSpan> ReadStarvedTimes(DrillCluster cluster)
    {
        try
        {
            return FairClock.ReadStarvedTimes(
                [.. cluster.Members.Where(member => member.IsStarted).Select(member => member.Process.Id)]);
        }
        catch (Exception ended) when (ended is IOException or InvalidOperationException)
        {
            // The fault has just ended a member.
            return [];
        }
    }
}
