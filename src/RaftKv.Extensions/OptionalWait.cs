using System.Diagnostics;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>The time for which all optional prefixes of one configuration together hold up the program.</summary>
internal sealed class OptionalWait
{
    private static readonly TimeSpan _longest = TimeSpan.FromMilliseconds(int.MaxValue);

    // The time that has passed in vain.
    private TimeSpan _used;

    /// <summary>The whole time; <see langword="null"/>: the <see cref="ClerkOptions.OperationTimeout"/>.</summary>
    public TimeSpan? Limit { get; set; }

    public SettingsLog Log { get; } = new();

    /// <summary>Waits for the first read of a prefix. A read that takes too long goes on.</summary>
    /// <returns>The revision that was read; 0 if the store has not answered in time.</returns>
    public long Read(Func<Task<long>> read, string prefix, ClerkOptions options)
    {
        var limit = Limit ?? options.OperationTimeout;
        limit = limit == Timeout.InfiniteTimeSpan ? _longest : Min(limit, _longest);
        // Another prefix may have used up the time, but this one may have a store that works.
        var oneAttempt = Min(options.AttemptTimeout, limit);
        var allowed = limit - _used > oneAttempt ? limit - _used : oneAttempt;
        var store = string.Join(",", options.Endpoints);
        var began = Stopwatch.GetTimestamp();
        var reading = read();
        if (!Ends(reading, oneAttempt) && allowed > oneAttempt)
            Log.Wait(
                $"the start waits up to {allowed.TotalMilliseconds:0} ms for the settings '{prefix}' from {store}");
        while (Ends(reading, Left()) && reading.Exception?.InnerException is ClerkUnavailableException
            && Left() > TimeSpan.Zero)
            reading = read();
        if (reading.IsCompleted && reading.Exception?.InnerException is not ClerkException)
            return reading.GetAwaiter().GetResult();
        _used += Stopwatch.GetElapsedTime(began);
        var reason = reading.Exception?.InnerException?.Message ?? $"{store} has not answered in time.";
        Log.Wait($"the program starts without the settings '{prefix}', and gets them when it can. {reason}");
        _ = reading.ContinueWith(static late => late.Exception, TaskScheduler.Default);
        return 0;

        TimeSpan Left() => allowed - Min(allowed, Stopwatch.GetElapsedTime(began));
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static bool Ends(Task task, TimeSpan within) => Task.WaitAny([task], within) == 0;
}
