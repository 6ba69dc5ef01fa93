namespace RaftKv.Sim.World;

/// <summary>The delays and faults of a link. The defaults are those of a quiet local network.</summary>
public sealed record LinkConditions
{
    /// <summary>The minimum delay of a message.</summary>
    public TimeSpan LatencyLeast { get; init; } = TimeSpan.FromMicroseconds(200);

    /// <summary>Mean of the additional delay of each message. Its distribution is exponential.</summary>
    public TimeSpan JitterMean { get; init; } = TimeSpan.FromMicroseconds(300);

    /// <summary>The share of messages with a much longer delay, like that of a retransmission.</summary>
    public Ratio Straggler { get; init; } = Ratio.Zero;

    /// <summary>Mean of the additional delay of these messages.</summary>
    public TimeSpan StragglerDelayMean { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The share of sends after which the connection soon breaks.</summary>
    public Ratio Break { get; init; } = Ratio.Zero;

    /// <summary>The share of messages that are lost. <see cref="DeliveryMode.Adversarial"/> only.</summary>
    public Ratio Drop { get; init; } = Ratio.Zero;

    /// <summary>The share of messages that arrive twice. <see cref="DeliveryMode.Adversarial"/> only.</summary>
    public Ratio Duplicate { get; init; } = Ratio.Zero;

    /// <summary>
    /// The share of messages that later ones can overtake. <see cref="DeliveryMode.Adversarial"/> only.
    /// </summary>
    public Ratio Reorder { get; init; } = Ratio.Zero;

    /// <summary>Mean of the additional delay of a message that can be overtaken.</summary>
    public TimeSpan ReorderDelayMean { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The faults of messages without a connection; null: none.</summary>
    internal MessageConditions? Messages { get; init; }

    /// <summary>The bandwidth; 0: it has no limit.</summary>
    internal int BytesPerSecond { get; init; }

    /// <summary>The time that the sender needs to resolve the receiver's name, before each connection.</summary>
    internal TimeSpan LookupDelay { get; init; }
}
