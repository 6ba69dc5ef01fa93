using System.Diagnostics;
using System.Globalization;

namespace RaftKv.Torture.Loads;

/// <summary>
/// Measures the waits of bystanders without the delays of a busy machine. It advances only when the member has served
/// a short put and get, and by at most <see cref="Tick"/>, so a slow disk stops it. On Linux, it also leaves out the
/// time for which a process has waited for a processor.
/// </summary>
/// <param name="processIds">The processes that do the work.</param>
internal sealed class FairClock(params int[] processIds)
{
    private readonly TimeSpan[] _starved = [.. processIds.Select(ReadStarvedTime)];
    private long _lastTick = Stopwatch.GetTimestamp();

    /// <summary>The pause between two puts.</summary>
    public static TimeSpan Tick { get; } = TimeSpan.FromMilliseconds(50);

    public TimeSpan Now { get; private set; }

    /// <summary>The time that counts between two puts.</summary>
    /// <param name="elapsed">The real time.</param>
    /// <param name="starved">The time for which threads have waited for a processor.</param>
    public static TimeSpan Counted(TimeSpan elapsed, TimeSpan starved) =>
        TimeSpan.FromTicks(Math.Clamp((elapsed - starved).Ticks, 0, Tick.Ticks));

    /// <summary>Call this when the member has served a put and a get.</summary>
    public void Advance()
    {
        var starved = processIds.Select(ReadStarvedTime).ToArray();
        var mostStarved = starved.Zip(_starved, (now, before) => now - before).Max();
        starved.CopyTo(_starved, 0);
        Now += Counted(Stopwatch.GetElapsedTime(_lastTick), mostStarved);
        _lastTick = Stopwatch.GetTimestamp();
    }

    private static TimeSpan ReadStarvedTime(int processId)
    {
        var threads = $"/proc/{processId}/task";
        var nanoseconds = Directory.Exists(threads) ? Directory.GetDirectories(threads).Sum(ReadStarvedNanoseconds) : 0;
        return TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    /// <summary>The second number of <c>schedstat</c> is the time in the run queue.</summary>
    private static long ReadStarvedNanoseconds(string thread)
    {
        try
        {
            return long.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[1], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            // The thread has ended, or the kernel keeps no such figures.
            return 0;
        }
    }
}
