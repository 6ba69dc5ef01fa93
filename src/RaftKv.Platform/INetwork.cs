namespace RaftKv.Platform;

/// <summary>Connects addresses. All callbacks run on the loop of the node that owns this network.</summary>
public interface INetwork
{
    /// <summary>
    /// Accepts connections at <paramref name="address"/> until the result is disposed, the first after this call.
    /// </summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    IDisposable Listen(string address, Action<IConnection> accept);

    /// <summary>Opens a connection.</summary>
    /// <returns>The connection or the reason for the failure. A failure is a result, not an exception.</returns>
    ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken);
}

/// <summary>The result of an attempt to connect.</summary>
/// <param name="Connection">The connection; <see langword="null"/> if the attempt failed or was cancelled.</param>
/// <param name="Problem">The reason for the failure, as text for the user.</param>
public readonly record struct ConnectResult(IConnection? Connection, string? Problem = null)
{
    /// <summary>Whether the host has answered that nothing listens at the address. A timeout is no refusal.</summary>
    public bool IsRefused { get; init; }

    internal TlsFault TlsFault { get; init; }
}

/// <summary>
/// A duplex byte stream between two nodes. Bytes arrive in order and intact, in pieces that need not match the sender's
/// writes. The receiver must still survive lost, repeated and reordered pieces, because the simulator's adversarial
/// network does that with whole writes.
/// </summary>
public interface IConnection : IDisposable
{
    /// <summary>The peer's address, for messages only.</summary>
    string RemoteAddress { get; }

    /// <summary>
    /// Whether the peer may act as a server of the cluster. On an encrypted network, it must have proved that.
    /// </summary>
    bool MayBeServer => true;

    /// <summary>Whether a verified certificate, or the lack of one, has decided <see cref="MayBeServer"/>.</summary>
    internal bool IsVerified => PeerName is not null;

    /// <summary>Whether the peer's certificate has one of the names that clients must have.</summary>
    internal bool HasAllowedClientName => true;

    /// <summary>The name in the peer's certificate; <see langword="null"/> if it has none.</summary>
    string? PeerName => null;

    /// <summary>Bytes that wait to be sent because the peer reads too slowly; 0 if that is unknown.</summary>
    int UnsentBytes => 0;

    /// <summary>Whether TLS is the cause. Valid when the connection has failed.</summary>
    internal TlsFault TlsFault => TlsFault.None;

    /// <summary>Starts receiving. Called once, right after accept or connect.</summary>
    void Start(IConnectionHandler handler);

    /// <summary>Queues one or more whole frames. Copies the bytes before it returns.</summary>
    /// <returns>
    /// <see langword="false"/> if the connection is closed or its send buffer is full. Then nothing was queued. An
    /// empty buffer accepts frames of any length.
    /// </returns>
    bool Send(ReadOnlySpan<byte> frames);
}

/// <summary>Receives the bytes of a connection, on the owner's loop.</summary>
public interface IConnectionHandler
{
    /// <summary>Bytes have arrived. They are valid during the call only.</summary>
    void Received(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// The connection has closed. Called at most once, and never after the owner has disposed the connection.
    /// </summary>
    void Closed(string reason);
}
