namespace RaftKv.Hosting.Sockets;

/// <summary>The grounds on which a handshake has accepted a peer. They may end before the connection does.</summary>
/// <param name="Subject">The certificate's subject, for the log.</param>
/// <param name="Authority">The nearest trusted issuer, see <see cref="TrustAnchors.IdOf"/>.</param>
/// <param name="Until">When the first certificate on the path to that issuer expires.</param>
internal sealed record PeerCertificate(string Subject, (bool IsOfMembers, string Key) Authority, DateTimeOffset Until);
