using System.Globalization;

namespace RaftKv.Sim.World;

/// <summary>Prints virtual time. Every time that the simulator prints is in seconds, as in the trace.</summary>
internal static class Seconds
{
    /// <summary>A point in time with all digits of a trace line, so that a reader can search for it.</summary>
    public static string Moment(long ticks) => Text(ticks, "0.0000000");

    /// <summary>A length of time without trailing zeros, such as "0.05 s".</summary>
    public static string Duration(TimeSpan time) => Text(time.Ticks, "0.#######");

    private static string Text(long ticks, string format) =>
        ((decimal)ticks / TimeSpan.TicksPerSecond).ToString(format, CultureInfo.InvariantCulture) + " s";
}
