using System.Net.Security;

namespace RaftKv.Rpc;

/// <summary>The options of one handshake with a node's certificates, and its verdicts on the peer.</summary>
internal sealed class CheckedTlsOptions : SslServerAuthenticationOptions
{
    /// <summary>Why the handshake has refused the peer; <see langword="null"/> if it has not.</summary>
    public required Func<string?> Problem { get; init; }

    /// <summary>Why the client must go now; <see langword="null"/> if it may stay. It may read files.</summary>
    public required Func<string?> WhyRevoked { get; init; }
}
