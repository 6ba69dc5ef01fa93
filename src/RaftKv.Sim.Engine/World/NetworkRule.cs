namespace RaftKv.Sim.World;

/// <summary>
/// Lets a scenario lose or delay chosen messages. The rules see a Send before the link draws its fate; the first rule
/// that does not return <see cref="RuleAction.Pass"/> decides.
/// </summary>
internal delegate RuleAction NetworkRule(in Transmission transmission);

/// <summary>The bytes of one Send, and its route.</summary>
internal readonly ref struct Transmission(int from, int to, ReadOnlySpan<byte> frames)
{
    /// <summary>The sending host.</summary>
    public int From { get; } = from;

    /// <summary>The receiving host.</summary>
    public int To { get; } = to;

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Frames { get; } = frames;
}

/// <summary>The decision of a <see cref="NetworkRule"/>.</summary>
internal readonly record struct RuleAction
{
    /// <summary>Leaves the Send to the next rule, and in the end to the link.</summary>
    public static readonly RuleAction Pass;

    /// <summary>Loses the Send. In an ordered mode, the connection then loses everything after it, too.</summary>
    public static readonly RuleAction Drop = new() { IsDrop = true };

    public bool IsDrop { get; private init; }

    /// <summary>The delay; null: the link draws it.</summary>
    public TimeSpan? Delay { get; private init; }

    public static RuleAction DeliverAfter(TimeSpan delay) => new() { Delay = delay };
}
