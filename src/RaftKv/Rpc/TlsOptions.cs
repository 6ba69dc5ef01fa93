namespace RaftKv.Rpc;

/// <summary>
/// The PEM files for TLS, of a node or of a client. They are read again for each new connection, so they can be
/// replaced at any time.
/// </summary>
public sealed record TlsOptions
{
    /// <summary>
    /// The CA of the nodes, which may be an intermediate one. A peer is a member of the cluster if its nearest trusted
    /// issuer is in this file, and not in <see cref="ClientCaFile"/>.
    /// </summary>
    public required string CaFile { get; init; }

    /// <summary>
    /// The own certificate, followed by intermediate ones. A node needs one, and a client needs one if the nodes ask.
    /// </summary>
    public string CertFile { get; init; } = "";

    /// <summary>The private key of <see cref="CertFile"/>.</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>
    /// For nodes: the CA of the clients, which must be another one. If it is empty, clients need no certificate.
    /// </summary>
    public string ClientCaFile { get; init; } = "";

    /// <summary>
    /// For nodes: another certificate for the connections that they open; empty: <see cref="CertFile"/>. With it, the
    /// node accepts only members, and <see cref="ClientCaFile"/> says who is none.
    /// </summary>
    internal string DialCertFile { get; init; } = "";

    /// <summary>The private key of <see cref="DialCertFile"/>.</summary>
    internal string DialKeyFile { get; init; } = "";

    /// <summary>Whether a server refuses peers without a certificate, even without a CA of the clients.</summary>
    internal bool RequiresCertificate { get; init; }

    /// <summary>Whether a server asks for certificates at all.</summary>
    internal bool AsksForCertificate { get; init; } = true;

    /// <summary>Whether the node has signed its own certificate. Nobody checks the hosts that it names.</summary>
    internal bool IsAutomatic { get; init; }

    /// <summary>Whether TLS only encrypts. Then every peer is a member without a name, as without TLS.</summary>
    internal bool TrustsEverybody { get; init; }

    /// <summary>The common names of which a caller's certificate must have one; empty: any.</summary>
    internal IReadOnlyList<string> AllowedCommonNames { get; init; } = [];

    /// <summary>The hosts of which a caller's certificate must name one; empty: any.</summary>
    internal IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>The options of the client URLs. Their allowed names also bind the clients at a peer URL.</summary>
    internal TlsOptions? ClientRules { get; init; }

    /// <summary>Whether only some certificates of a trusted CA are accepted.</summary>
    internal bool HasAllowedNames => AllowedCommonNames.Count > 0 || AllowedHosts.Count > 0;

    /// <summary>The versions of TLS, as the bits of <c>SslProtocols</c>; 0: 1.2 and 1.3.</summary>
    internal int Versions { get; init; }

    /// <summary>The numbers of the cipher suites; <see langword="null"/>: the system's choice.</summary>
    internal IReadOnlyList<ushort>? CipherSuites { get; init; }

    /// <summary>
    /// For a CA that issues the certificates of clients, too: says whether a member has an address that passes a test.
    /// Then only a server certificate for the host of such an address makes its owner a member. Called on the loop.
    /// </summary>
    internal Func<Func<string, bool>, bool>? HasMemberAt { get; init; }

    /// <summary>Checks the options, but not the files.</summary>
    /// <exception cref="ArgumentException">An option is missing; the message names it.</exception>
    public void Validate()
    {
        if (string.IsNullOrEmpty(CaFile))
            throw new ArgumentException("TLS needs a CaFile, to check the certificates of the nodes.");
        if (string.IsNullOrEmpty(CertFile) != string.IsNullOrEmpty(KeyFile))
            throw new ArgumentException("CertFile and KeyFile belong together: give both or none.");
    }
}
