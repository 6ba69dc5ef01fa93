using System.Diagnostics;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>Callers that each wait for an answer before they ask again.</summary>
internal static class Load
{
    /// <summary>The value of a put.</summary>
    public static byte[] Value { get; } = new byte[64];

    /// <returns>The times of all operations in milliseconds, in order of their length.</returns>
    public static async Task<double[]> RunAsync(Func<int, Task> operate, int callers, TimeSpan duration)
    {
        var began = Stopwatch.GetTimestamp();
        var times = await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => Task.Run(async () =>
        {
            var own = new List<double>();
            while (Stopwatch.GetElapsedTime(began) < duration)
            {
                var before = Stopwatch.GetTimestamp();
                await operate(caller);
                own.Add(Stopwatch.GetElapsedTime(before).TotalMilliseconds);
            }

            return own;
        })));
        return [.. times.SelectMany(own => own).Order()];
    }

    /// <summary>Warms up for a third of the duration, and then measures.</summary>
    /// <returns>See <see cref="Summarize"/>. Then the microseconds of the busiest event loop for each.</returns>
    public static async Task<double[]> MeasureAsync(
        LoopbackCluster servers, Func<int, Task> operate, int callers, TimeSpan duration)
    {
        await RunAsync(operate, callers, duration / 3);
        var (theirs, loops, ours) = (servers.Cpu, servers.LoopTimes, Environment.CpuUsage.TotalTime);
        var times = await RunAsync(operate, callers, duration);
        var loop = servers.LoopTimes.Zip(loops, (after, before) => after - before).Max();
        var numbers = Summarize(times, duration, servers.Cpu - theirs, Environment.CpuUsage.TotalTime - ours);
        return [.. numbers, loop.TotalMicroseconds / times.Length];
    }

    /// <summary>Makes the numbers of a row from the sorted times of its operations.</summary>
    /// <returns>
    /// Operations a second, the microseconds of CPU time for each at the servers and in this process, and the
    /// median and the 99th percentile in milliseconds.
    /// </returns>
    public static double[] Summarize(double[] times, TimeSpan duration, TimeSpan serverCpu, TimeSpan clientCpu) =>
    [
        times.Length / duration.TotalSeconds, serverCpu.TotalMicroseconds / times.Length,
        clientCpu.TotalMicroseconds / times.Length, times[times.Length / 2], times[times.Length * 99 / 100],
    ];
}
