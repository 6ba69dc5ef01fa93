using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>Settings of connections between nodes and from clients.</summary>
public sealed record RpcOptions
{
    private readonly long? _maxBufferedBytes;

    /// <summary>
    /// The largest message body in bytes. A larger message closes the connection before any memory is allocated for it.
    /// </summary>
    public int MaxBodyBytes { get; init; } = Frame.DefaultMaxBodyBytes;

    /// <summary>
    /// The first timeout for opening a connection, and then for its handshake. Both grow while they are too short.
    /// Between servers, they begin at an election timeout if that is less.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The pause after the first failure to connect. It doubles with each further failure.</summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The longest pause before another attempt to connect. Each pause is random in its upper half.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Bytes that may wait while the connection opens. A larger single message may wait alone.</summary>
    public int MaxWaitingBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The most requests in flight on one connection. A Clerk gives an eighth of them to watches and waiting queries,
    /// and opens up to 16 further connections to a server for more of those.
    /// </summary>
    public int MaxRequestsInFlight { get; init; } = 1024;

    /// <summary>
    /// The most client connections of a server. 64 more are reserved for other servers. Beyond the limit, a new client
    /// replaces the one that was idle for longest. A client that only waits for a watch counts as idle here.
    /// </summary>
    public int MaxConnections { get; init; } = 1024;

    /// <summary>
    /// The timeout for a dialler that does not identify itself, for a message that stops half way and for replies that
    /// the peer does not read. Because the server checks once per timeout, the last two may take up to twice as long.
    /// A slow peer is accepted if it transfers 64 KiB in this time.
    /// </summary>
    public TimeSpan StallTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a connection may be idle before the server closes it. A Clerk reconnects on its next operation.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The memory that all connections of a server may use together for unfinished messages and unread replies. A
    /// quarter is reserved for other servers, and each share has room for two messages of <see cref="MaxBodyBytes"/>.
    /// Beyond the limit, the server closes the connections that use the most. Default: 256 MiB, but at most a tenth of
    /// the heap.
    /// </summary>
    public long MaxBufferedBytes
    {
        get => _maxBufferedBytes ?? (256L * 1024 * 1024);
        init => _maxBufferedBytes = value;
    }

    /// <summary>Whether the program has set <see cref="MaxBufferedBytes"/>.</summary>
    internal bool HasMaxBufferedBytes => _maxBufferedBytes is not null;

    internal Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>The payload that always fits into a message. The rest is for its other fields.</summary>
    internal int MaxPayloadBytes => MaxBodyBytes - (64 * 1024);

    /// <summary>Checks the settings.</summary>
    /// <exception cref="ArgumentException">A setting is out of range; the message names it.</exception>
    public void Validate()
    {
        if (MaxBodyBytes is < 1024 or > 1024 * 1024 * 1024)
            throw new ArgumentException($"MaxBodyBytes must be from 1 KiB to 1 GiB, but is {MaxBodyBytes}.");
        if (ConnectTimeout <= TimeSpan.Zero)
            throw new ArgumentException($"ConnectTimeout must be positive, but is {ConnectTimeout}.");
        if (MinBackoff <= TimeSpan.Zero || MaxBackoff < MinBackoff || MaxBackoff > TimeSpan.FromMinutes(1))
            throw new ArgumentException(
                $"MinBackoff ({MinBackoff}) must be positive, MaxBackoff ({MaxBackoff}) no less and at most 1 min.");
        if (MaxWaitingBytes <= 0 || MaxRequestsInFlight <= 0 || MaxConnections <= 0)
            throw new ArgumentException("MaxWaitingBytes, MaxRequestsInFlight and MaxConnections must be positive.");
        if (MaxBufferedBytes <= 0)
            throw new ArgumentException($"MaxBufferedBytes must be positive, but is {MaxBufferedBytes}.");
        if (StallTimeout <= TimeSpan.Zero || IdleTimeout < StallTimeout)
            throw new ArgumentException(
                $"StallTimeout ({StallTimeout}) must be positive, and IdleTimeout ({IdleTimeout}) no less.");
    }

    /// <summary>The settings for a connection that serves one call, and so may take all of its time to open.</summary>
    internal RpcOptions ForOneCall(TimeSpan timeout) =>
        timeout > ConnectTimeout ? this with { ConnectTimeout = timeout } : this;

    /// <summary>Checks that a payload fits into a message.</summary>
    /// <exception cref="ArgumentException">The payload is too large; the message names it.</exception>
    internal void RequireFitInMessage(long payloadBytes, string payload)
    {
        if (payloadBytes > MaxPayloadBytes)
            throw new ArgumentException($"MaxBodyBytes ({MaxBodyBytes}) must hold {payload}: {payloadBytes} bytes.");
    }
}
