using System.Globalization;

namespace RaftKv.Sim.World;

/// <summary>One event of a trace.</summary>
/// <param name="TimeTicks">The virtual time, in ticks of 100 ns.</param>
/// <param name="Node">The host; null for the world itself.</param>
/// <param name="Kind">The kind of the event.</param>
/// <param name="Text">The details.</param>
internal readonly record struct TraceLine(long TimeTicks, string? Node, TraceKind Kind, string Text)
{
    /// <summary>The <see cref="Second"/> of a delivered message that its sender has marked as a heartbeat.</summary>
    public const long HeartbeatSize = -1;

    /// <summary>Whether the line is the delivery of such a message.</summary>
    public bool IsHeartbeat => Kind == TraceKind.Deliver && Second == HeartbeatSize;

    /// <summary>The first number in the trace hash. <see cref="TraceKind"/> describes it.</summary>
    public long First { get; init; }

    /// <summary>The second number in the trace hash.</summary>
    public long Second { get; init; }

    /// <summary>For a delivered or lost message: the time when it was sent.</summary>
    public long SentTicks { get; init; }

    /// <summary>The sender of a delivered message, or the receiver of a lost one.</summary>
    public string? Peer { get; init; }

    /// <summary>The number of the scheduler's event that caused this line, from 0.</summary>
    public long Event { get; init; }

    /// <summary>The incident to which the line belongs, or null.</summary>
    public Incident? Incident { get; init; }

    /// <summary>The line with aligned columns.</summary>
    public override string ToString()
    {
        var (seconds, fraction) = Math.DivRem(TimeTicks, TimeSpan.TicksPerSecond);
        var kindName = Kind.ToString().ToLowerInvariant();
        // A key may have a zero byte, which would make the trace a binary file for grep.
        var text = Text.Replace("\0", @"\x00", StringComparison.Ordinal);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{seconds,5}.{fraction:0000000}  {Node ?? "-",-8}  {kindName,-10}  {text}").TrimEnd();
    }
}
