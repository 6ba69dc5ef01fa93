namespace RaftKv.Sim.World;

/// <summary>
/// The faults of the messages that <see cref="SimNode.Send"/> sends to other hosts. They never hit connections. The
/// defaults are those of a network without such faults.
/// </summary>
public sealed record MessageConditions
{
    /// <summary>The share of messages that are lost.</summary>
    public Ratio Drop { get; init; } = Ratio.Zero;

    /// <summary>The share of messages that arrive twice.</summary>
    public Ratio Duplicate { get; init; } = Ratio.Zero;

    /// <summary>The share of messages that are late, by milliseconds up to seconds.</summary>
    public Ratio Late { get; init; } = Ratio.Zero;

    /// <summary>The mean delay that every message gets in addition to that of its link.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// Each fault is absent from some seeds. The highest rates are far above those of real networks, because some
    /// mistakes need several such faults within one round of a protocol.
    /// </summary>
    internal static MessageConditions Draw(IDecisions choose)
    {
        return new()
        {
            Drop = Percent(OneOf(0, 2, 10, 25)),
            Duplicate = Percent(OneOf(0, 2, 10, 20)),
            Late = Percent(OneOf(0, 2, 10, 40)),
            Delay = TimeSpan.FromMilliseconds(OneOf(0, 10, 40)),
        };

        int OneOf(params ReadOnlySpan<int> values) => values[choose.Choose("message faults", values.Length)];

        static Ratio Percent(int percent) => percent == 0 ? Ratio.Zero : new(percent, 100);
    }
}
