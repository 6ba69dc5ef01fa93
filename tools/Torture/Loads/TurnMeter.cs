using System.Runtime.InteropServices;
using RaftKv.Hosting.Threading;

namespace RaftKv.Torture.Loads;

/// <summary>Measures the turns of a loop in the CPU time of its thread, on Linux.</summary>
internal sealed partial class TurnMeter
{
    private const int ThreadCpuTime = 3;

    private readonly Lock _gate = new();
    private (TimeSpan Longest, TimeSpan All) _turns;

    /// <summary>Begins to measure. Call it on the loop.</summary>
    public TurnMeter(LoopThread loop)
    {
        // The disk flushes between two turns, and another thread may then take over the loop.
        var flush = loop.BetweenTurns;
        var began = new ThreadLocal<TimeSpan?>();
        loop.BetweenTurns = () =>
        {
            if (began.Value is { } earlier)
                Add(Now() - earlier);
            flush?.Invoke();
            began.Value = loop.IsCurrent ? Now() : null;
        };
    }

    /// <summary>The longest turn since the last <see cref="Reset"/>, and the sum of all.</summary>
    public (TimeSpan Longest, TimeSpan All) Turns
    {
        get
        {
            lock (_gate)
                return _turns;
        }
    }

    public void Reset()
    {
        lock (_gate)
            _turns = default;
    }

    private static TimeSpan Now()
    {
        _ = ReadClock(ThreadCpuTime, out var time);
        return TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ReadClock(int clock, out UnixTime time);

    private void Add(TimeSpan turn)
    {
        lock (_gate)
            _turns = (turn > _turns.Longest ? turn : _turns.Longest, _turns.All + turn);
    }

    private readonly record struct UnixTime(long Seconds, long Nanoseconds);
}
