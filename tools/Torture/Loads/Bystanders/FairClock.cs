using System.Diagnostics;
using System.Globalization;

namespace RaftKv.Torture.Loads;

/// <summary>
/// Measures the waits of bystanders without the delays of a busy machine. It advances only when the member has served
/// a short put and get, and by at most <see cref="Tick"/>, so a slow disk stops it. On Linux, it also leaves out the
/// time for which a thread has waited for a processor.
/// </summary>
/// <param name="processIds">The processes that do the work.</param>
internal sealed class FairClock(params int[] processIds)
{
    private Dictionary<string, TimeSpan> _starved = ReadStarvedTimes(processIds);
    private long _lastTick = Stopwatch.GetTimestamp();

    /// <summary>The pause between two puts.</summary>
    public static TimeSpan Tick { get; } = TimeSpan.FromMilliseconds(50);

    public TimeSpan Now { get; private set; }

    /// <summary>The time that counts between two puts.</summary>
    /// <param name="elapsed">The real time.</param>
    /// <param name="starved">The time for which a thread has waited for a processor.</param>
    public static TimeSpan Counted(TimeSpan elapsed, TimeSpan starved) =>
        TimeSpan.FromTicks(Math.Clamp((elapsed - starved).Ticks, 0, Tick.Ticks));

    /// <summary>Call this when the member has served a put and a get.</summary>
    public void Advance()
    {
        var starved = ReadStarvedTimes(processIds);
        // The waits of different threads overlap, so their sum would stop the clock on any busy machine.
        var waits = starved.Select(thread => thread.Value - _starved.GetValueOrDefault(thread.Key));
        Now += Counted(Stopwatch.GetElapsedTime(_lastTick), waits.DefaultIfEmpty().Max());
        _starved = starved;
        _lastTick = Stopwatch.GetTimestamp();
    }

    /// <summary>The time for which each thread has waited for a processor.</summary>
    public static Dictionary<string, TimeSpan> ReadStarvedTimes(int[] processIds) => processIds.Distinct()
        .Select(id => $"/proc/{id}/task").Where(Directory.Exists).SelectMany(Directory.GetDirectories)
        .ToDictionary(thread => thread, ReadStarvedTime);

    /// <summary>The second number of <c>schedstat</c> is the time in the run queue.</summary>
    private static TimeSpan ReadStarvedTime(string thread)
    {
        try
        {
            var nanoseconds = File.ReadAllText($"{thread}/schedstat").Split(' ')[1];
            return new TimeSpan(long.Parse(nanoseconds, CultureInfo.InvariantCulture) / TimeSpan.NanosecondsPerTick);
        }
        catch (IOException)
        {
            // The thread has ended, or the kernel keeps no such figures.
            return TimeSpan.Zero;
        }
    }
}
