using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>The outcome of a call.</summary>
internal enum RpcOutcome : byte
{
    /// <summary>The server responded: see <see cref="RpcResult.Reply"/>.</summary>
    Replied = 1,

    /// <summary>The request was not sent, or the connection had no room for it. The command was not applied.</summary>
    NotSent,

    /// <summary>The server refused the connection and will refuse it again. The command was not applied.</summary>
    Refused,

    /// <summary>The server rejected the request before processing it. The command was not applied.</summary>
    Rejected,

    /// <summary>The command exceeds the message size. It was not sent and a retry is useless.</summary>
    TooLarge,

    /// <summary>The call timed out. The command may have been applied.</summary>
    TimedOut,

    /// <summary>The connection broke before the response. The command may have been applied.</summary>
    ConnectionLost,

    /// <summary>The caller cancelled. The command may have been applied.</summary>
    Cancelled,
}

/// <summary>The result of a call: a value, never an exception.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Reply">The response; only if <paramref name="Outcome"/> is <see cref="RpcOutcome.Replied"/>.</param>
/// <param name="Reason">Otherwise the reason, as text for the user.</param>
internal readonly record struct RpcResult(RpcOutcome Outcome, KvReply? Reply, string? Reason)
{
    /// <summary>The response of a service that answers with any bytes.</summary>
    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>Whether a user's service has got the rejected request, and has thrown.</summary>
    public bool HasServiceRun { get; init; }

    /// <summary>Whether the connection has failed because of TLS.</summary>
    public TlsFault TlsFault { get; init; }

    /// <summary>Whether the server runs a release that this side no longer supports.</summary>
    public bool IsServerTooOld { get; init; }

    /// <summary>
    /// Whether the failure is no reason to try another server: the caller has gone, its time ended while the call
    /// advanced, or earlier calls fill the connection.
    /// </summary>
    public bool KeepsServer { get; init; }

    /// <summary>A call with a response.</summary>
    public static RpcResult Replied(KvReply reply) => new(RpcOutcome.Replied, reply, null);

    /// <summary>A call without a response.</summary>
    public static RpcResult Failed(RpcOutcome outcome, string reason) => new(outcome, null, reason);
}
