using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>An operation of a <see cref="Clerk"/> failed.</summary>
public abstract class ClerkException(string message, Exception? inner) : Exception(message, inner)
{
    /// <summary>Whether a server's status is unknown because of TLS.</summary>
    internal TlsFault TlsFault { get; init; }

    /// <summary>Whether a server's status is unknown because its release is too old.</summary>
    internal bool IsServerTooOld { get; init; }
}

/// <summary>
/// The cluster rejected the command, for example because it is too large. It was not and will not be applied.
/// </summary>
public sealed class KvRejectedException(string message) : ClerkException(message, null)
{
    /// <summary>The reason as numbers; <see langword="null"/> if the command is malformed or not permitted.</summary>
    public KeyValue.KvRefusal? Refusal { get; init; }

    /// <summary>The value in the response: the map of a sharded store.</summary>
    internal ReadOnlyMemory<byte>? Found { get; init; }
}

/// <summary>
/// No server responded within <see cref="ClerkOptions.OperationTimeout"/>. A write was not and will not be applied.
/// </summary>
public sealed class ClerkUnavailableException(string message) : ClerkException(message, null);

/// <summary>
/// Every server refused the Clerk, for example because it belongs to another cluster. A write was not and will not be
/// applied.
/// </summary>
public sealed class ClerkRefusedException(string message) : ClerkException(message, null)
{
    /// <summary>Whether the cluster accepts the client, so that its name and certificates are not the cause.</summary>
    internal bool AcceptsClient { get; init; }
}

/// <summary>
/// The write was sent, but no response arrived before the timeout, the cancellation or the disposal of the Clerk. It
/// may have been applied, may still be applied, or may be lost. It is never applied twice.
/// </summary>
public sealed class ClerkOutcomeUnknownException(string message, Exception? inner) : ClerkException(message, inner);
