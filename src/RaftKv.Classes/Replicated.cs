using System.Diagnostics.Metrics;
using System.Linq.Expressions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftKv.Classes;

/// <summary>What a method of a replicated class may ask. All servers and all replays get the same answers.</summary>
/// <remarks>
/// The time, chance and timers come from the log. So they throw an <see cref="InvalidOperationException"/> outside a
/// command, and while <see cref="Version"/> is 0. The initializers of an object that a command creates may use the
/// time and chance.
/// </remarks>
public static class Replicated
{
    private static readonly Meter _silent = CreateSilentMeter();

    /// <summary>
    /// The version whose rules apply to this call: the highest that all members have had. It is 0 until all have
    /// declared one. Outside a server it is <see cref="int.MaxValue"/>, so a plain object has the newest rules.
    /// </summary>
    public static int Version => CallContext.Current?.Version ?? int.MaxValue;

    /// <summary>
    /// The latest time that the clocks of a majority of the voters had reached when the command entered the log. It has
    /// whole milliseconds, never goes back, and stands still during a command. Its time zone is UTC.
    /// </summary>
    public static TimeProvider Time { get; } = new LogTime();

    /// <summary>Random numbers for this command. They are no secrets: the log has their seed.</summary>
    public static Random Random => CallContext.WithChance.Random;

    /// <summary>The host's logger for the class. Each server logs, except in a replay. Do not keep it.</summary>
    public static ILogger Logger => CallContext.Current?.Telemetry?.Logger ?? NullLogger.Instance;

    /// <summary>
    /// The host's meter for the class. Each server measures, except in a replay. Ask it for an instrument at each use.
    /// </summary>
    public static Meter Meter => CallContext.Current?.Telemetry?.Meter ?? _silent;

    /// <summary>A new id of version 7, from <see cref="Time"/> and <see cref="Random"/>. It is no secret.</summary>
    public static Guid NewGuid() => CallContext.WithChance.Random.NextGuid();

    /// <summary>Asks for one call at a time, or as soon as possible after it. The timer is part of the state.</summary>
    /// <param name="time">The earliest time. A timer that another timer sets waits at least 100 ms.</param>
    /// <param name="call">
    /// One call of a command or a <see cref="TimerAttribute"/> method of the class, such as <c>() => Expire(id)</c>.
    /// The arguments are evaluated and copied now.
    /// </param>
    /// <returns>The number of the timer, from 1 on.</returns>
    /// <exception cref="ArgumentException">
    /// The expression has another form, or a client could not pass such arguments.
    /// </exception>
    public static long CallAt(DateTimeOffset time, Expression<Action> call)
    {
        ArgumentNullException.ThrowIfNull(call);
        return CallContext.Command.CallAt(time, call);
    }

    /// <summary>Cancels a timer of <see cref="CallAt"/>.</summary>
    /// <returns>Whether it was pending.</returns>
    public static bool Cancel(long timer) => CallContext.Command.Instance!.Timers.Remove(timer);

    /// <summary>No listener learns of the instruments of a disposed meter.</summary>
    private static Meter CreateSilentMeter()
    {
        var meter = new Meter("RaftKv.Replay");
        meter.Dispose();
        return meter;
    }

    private sealed class LogTime : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

        public override long TimestampFrequency => TimeSpan.MillisecondsPerSecond;

        public override long GetTimestamp() => CallContext.WithChance.Input.TimeMs;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(GetTimestamp());

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            throw new NotSupportedException("No snapshot can store a callback. Use Replicated.CallAt.");
    }
}
