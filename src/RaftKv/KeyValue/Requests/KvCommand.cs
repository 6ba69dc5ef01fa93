using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace RaftKv.KeyValue;

/// <summary>The id of a client with a session. The client gets it when the session opens.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ClientId(ulong Value)
{
    /// <inheritdoc/>
    public override string ToString() => Value.ToString("x16", CultureInfo.InvariantCulture);
}

/// <summary>
/// The number of a client's request: 1, 2, 3 … in the order of the calls. All retries have the same number. 64 bits
/// never wrap.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RequestId(ulong Value)
{
    /// <inheritdoc/>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>One command, from the Clerk through the log to every replica.</summary>
/// <param name="Request">The request.</param>
/// <param name="ClientId">
/// The client. A read needs no session. It may have a random number here, by which the leader recognizes a retry, or 0.
/// </param>
/// <param name="RequestId">
/// The number of the request. Reads have numbers, too. A request with the number of an earlier one is treated as its
/// retry.
/// </param>
/// <param name="FirstUnacknowledged">
/// The client has the responses to all earlier requests, so their results can be dropped (dissertation §6.3). At most
/// <paramref name="RequestId"/>.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KvCommand(
    KvRequest Request, ClientId ClientId, RequestId RequestId, RequestId FirstUnacknowledged)
{
    /// <summary>
    /// The consistency of a read. <see cref="ReadConsistency.Log"/> (the default) for writes and for reads that go
    /// through the log.
    /// </summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>
    /// The leader's cluster time when it proposed the command, in ms; 0 before that. Replicas use no other time.
    /// </summary>
    public long TimeMs { get; init; }

    /// <summary>
    /// The limits of the leader that proposed the command. The log contains those that affect the result of a Scan, a
    /// Transaction, an Append or an OpenSession. So all replicas get the same result, whatever their own limits are.
    /// </summary>
    public KvLimits Limits { get; init; } = KvLimits.Default;

    /// <summary>
    /// Whether the log has the command in version 3. That version's rules for sessions then apply, because
    /// clients and snapshots have the results of those rules.
    /// </summary>
    internal bool IsOfVersion3 { get; init; }

    /// <summary>The leader's additions, if all members can read them.</summary>
    internal CommandParts Parts { get; init; } = CommandParts.None;

    /// <summary>The span of the request here; <see langword="null"/> if it is not traced.</summary>
    internal Activity? Trace { get; init; }

    /// <summary>Whether a Clerk in this node has stopped waiting for its last attempt with this command.</summary>
    internal bool IsAbandoned { get; set; }

    /// <summary>
    /// The highest <see cref="TimeMs"/>, after 285,000 years. So no command can make later times overflow.
    /// </summary>
    internal const long LatestTimeMs = 1L << 53;

    /// <summary>The kind of operation.</summary>
    public KvOperation Operation => Request.Operation;

    /// <summary>The key; empty for operations without a single key.</summary>
    public KvKey Key => Request.Key;

    /// <summary>The value that is written; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Value => Request.Value;

    /// <summary>Reads the command in a log entry. Its values are slices of <paramref name="data"/>.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a command of the key-value store.</exception>
    public static KvCommand Decode(ReadOnlyMemory<byte> data) => KvCommandCodec.Decode(data);
}
