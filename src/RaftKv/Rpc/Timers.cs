namespace RaftKv.Rpc;

/// <summary>Timers that fire once for each deadline.</summary>
internal static class Timers
{
    /// <summary>Creates a timer without a deadline.</summary>
    public static ITimer CreateIdleTimer(this TimeProvider time, Action due) => time.CreateTimer(
        static due => ((Action)due!)(), due, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    /// <summary>Replaces the deadline.</summary>
    public static void FireIn(this ITimer timer, TimeSpan delay) => timer.Change(delay, Timeout.InfiniteTimeSpan);

    /// <summary>Removes the deadline.</summary>
    public static void Stop(this ITimer timer) => timer.FireIn(Timeout.InfiniteTimeSpan);
}
