using System.Diagnostics;
using System.Globalization;
using RaftKv.Client;

namespace RaftKv.Bench;

/// <summary>Measures the gets of a Clerk that holds a lock, with and without many waiters for other locks.</summary>
internal static class WaiterBench
{
    private const int Locks = 50;

    /// <summary>Longer than the time of a lock, so that all waiters renew their leases several times.</summary>
    private static readonly TimeSpan _phase = TimeSpan.FromSeconds(15);

    public static async Task RunAsync(string endpoints, int count)
    {
        await using var clerk = RaftKvClient.Connect(endpoints);
        await using var rival = RaftKvClient.Connect(endpoints);
        var prefix = $"bench/{Guid.NewGuid():N}/";
        await using var own = await clerk.LockAsync($"{prefix}own");
        var taken = await Task.WhenAll(
            Enumerable.Range(0, Locks).Select(n => rival.LockAsync($"{prefix}{n}").AsTask()));

        var usual = await MeasureAsync("no waiters", clerk, null);
        var waiters = Enumerable.Range(0, count).Select(async n =>
        {
            await using var held = await clerk.LockAsync($"{prefix}{n % Locks}");
        }).ToArray();
        await MeasureAsync("they arrive", clerk, usual);
        await MeasureAsync("they wait", clerk, usual);

        var draining = Stopwatch.StartNew();
        foreach (var held in taken)
            await held.DisposeAsync();
        await Task.WhenAll(waiters).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var served = waiters.Count(waiter => waiter.IsCompletedSuccessfully);
        Print($"{served} of {count} had their lock within {draining.Elapsed.TotalSeconds:F1} s; kept: {own.IsHeld}");
    }

    private static async Task<Latency> MeasureAsync(string phase, Clerk clerk, Latency? usual)
    {
        var times = new List<double>();
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < _phase; await Task.Delay(5))
        {
            var began = Stopwatch.GetTimestamp();
            await clerk.GetAsync("bench/absent");
            times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }

        times.Sort();
        var found = new Latency(times[times.Count / 2], times[times.Count * 99 / 100]);
        usual ??= found;
        var (median, tail) = (found.MedianMs / usual.MedianMs, found.P99Ms / usual.P99Ms);
        Print($"{phase,-12} median {found.MedianMs:F2} ms ({median:F1}x), 99 % {found.P99Ms:F2} ms ({tail:F1}x)");
        return found;
    }

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));

    private sealed record Latency(double MedianMs, double P99Ms);
}
