namespace RaftKv.Sim.World;

/// <summary>
/// A stream of random choices. The simulator makes every choice through this interface, so a seed determines the whole
/// run.
/// </summary>
public interface IDecisions
{
    /// <summary>Draws a number from 0 to <paramref name="exclusiveMax"/> - 1.</summary>
    /// <param name="site">A name for the choice, such as "drop". It has no effect on the result.</param>
    /// <param name="exclusiveMax">At least 1.</param>
    int Choose(string site, int exclusiveMax);

    /// <summary>Draws 64 random bits.</summary>
    ulong Bits(string site);

    /// <summary>Returns true with the given probability. For 0 and 1, it draws no number.</summary>
    bool Chance(string site, Ratio probability)
    {
        if (probability.Numerator == 0)
            return false;
        if (probability.Numerator == probability.Denominator)
            return true;
        return Choose(site, probability.Denominator) >= probability.Denominator - probability.Numerator;
    }

    /// <summary>Draws a duration from <paramref name="least"/> to <paramref name="most"/>, both included.</summary>
    TimeSpan Between(string site, TimeSpan least, TimeSpan most)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(least, most);
        var widthTicks = most.Ticks - least.Ticks;
        if (widthTicks == 0)
            return least;
        var steps = (int)Math.Min(widthTicks, int.MaxValue - 1) + 1;
        var step = Choose(site, steps);
        return widthTicks == steps - 1
            ? new TimeSpan(least.Ticks + step)
            : new TimeSpan(least.Ticks + (long)((Int128)widthTicks * step / (steps - 1)));
    }

    /// <summary>
    /// Draws a duration from a distribution that is close to exponential: most are shorter than the mean, a few are
    /// much longer, at most 44 times. The mean may be a century at most. The method uses integers only, because
    /// <c>Math.Log</c> differs between platforms.
    /// </summary>
    /// <remarks>
    /// For a uniform u in (0, 1], −log₂ u is the number of leading zero bits plus a remainder. A straight line
    /// approximates the remainder. This makes the mean 3/2 instead of 1/ln 2, hence the factor 2/3.
    /// </remarks>
    TimeSpan Exponential(string site, TimeSpan mean)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(mean, TimeSpan.FromDays(36_525));
        if (mean == TimeSpan.Zero)
            return mean;
        var uniform = ~Bits(site);
        var leadingZeros = (int)ulong.LeadingZeroCount(uniform);
        var fraction = leadingZeros >= 63 ? 0 : (long)((uniform << (leadingZeros + 1)) >> 44);
        var logarithm = ((leadingZeros + 1L) << 20) - fraction;
        // The product of a longer mean exceeds 64 bits, and wider numbers are slow.
        return mean.Ticks <= TimeSpan.TicksPerHour
            ? new TimeSpan((mean.Ticks * 2 * logarithm / 3) >> 20)
            : new TimeSpan((long)(((Int128)mean.Ticks * 2 * logarithm / 3) >> 20));
    }
}
