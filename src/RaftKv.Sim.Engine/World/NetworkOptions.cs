namespace RaftKv.Sim.World;

/// <summary>The options of the network of one seed.</summary>
public sealed record NetworkOptions
{
    /// <summary>The way in which connections deliver bytes.</summary>
    public DeliveryMode Mode { get; init; } = DeliveryMode.Ordered;

    /// <summary>The initial conditions of every link.</summary>
    public LinkConditions Conditions { get; init; } = new();

    /// <summary>The timeout for connecting to a silent peer.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The minimum time until a sender gives up a connection that has lost bytes.</summary>
    public TimeSpan SilenceLeast { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The maximum time until a sender gives up a connection that has lost bytes.</summary>
    public TimeSpan SilenceMost { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The size of the send buffer in each direction of a connection. Send refuses more bytes.</summary>
    public int SendBufferBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Whether the beginning of the first message that a stream of bytes loses may still arrive.</summary>
    internal bool TearsMessages { get; init; }

    /// <summary>Whether each end of a connection has a <see cref="TcpEnd"/>, in place of the silences above.</summary>
    internal bool IsLikeLinux { get; init; }

    /// <summary>
    /// Whether a sender gives its connection up if the reset for its data is lost, as TCP does. Otherwise only its next
    /// data brings another reset, so it must not wait for room in its buffer.
    /// </summary>
    internal bool NoticesLostResets { get; init; }
}
