using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>A peer, as its certificate describes it.</summary>
/// <param name="IsMember">Whether the certificate comes from the CA of the nodes.</param>
/// <param name="Name">The common name in the certificate; <see langword="null"/> without one.</param>
internal readonly record struct TlsPeer(bool IsMember, string? Name = null)
{
    /// <summary>With a CA for members and clients: whether the certificate names a member now.</summary>
    public Func<bool>? NamesMember { get; init; }

    /// <summary>Whether the certificate lacks the names of <see cref="TlsOptions.ClientRules"/>.</summary>
    public bool LacksClientName { get; init; }

    /// <summary>The verified certificate; <see langword="null"/> without one.</summary>
    public PeerCertificate? Certificate { get; init; }
}

/// <summary>The rules for one handshake, and what it has found out about the peer.</summary>
internal sealed class TlsHandshake(Certificates certificates)
{
    /// <summary>The peer, as its certificate describes it.</summary>
    public TlsPeer Peer { get; private set; } = new(IsMember: certificates.Options.TrustsEverybody);

    /// <summary>Why this side refuses the peer's certificate; <see langword="null"/> if it does not.</summary>
    public string? Problem { get; private set; }

    /// <summary>The cause, if the handshake fails.</summary>
    public TlsFault Fault { get; private set; } = TlsFault.Mismatch;

    /// <summary>Whether this side has a certificate to show.</summary>
    public bool HasCertificate => certificates.Own is not null;

    /// <summary>The common name in this side's certificate; <see langword="null"/> without one.</summary>
    public string? OwnName => certificates.Own is { } own ? CommonName.Of(own.TargetCertificate) : null;

    /// <summary>Whether a server's certificate may be for any host.</summary>
    public bool IgnoresHost { get; init; }

    /// <summary>The certificates of this side.</summary>
    public Certificates Certificates => certificates;

    private SslProtocols Protocols => certificates.Options.Versions is not 0 and var versions
        ? (SslProtocols)versions
        : SslProtocols.Tls12 | SslProtocols.Tls13;

    private CipherSuitesPolicy? CipherSuites => certificates.Options.CipherSuites is { } suites
        && !OperatingSystem.IsWindows() ? new CipherSuitesPolicy(suites.Select(suite => (TlsCipherSuite)suite)) : null;

    /// <summary>The options of a server. Members always show a certificate, clients if they have to.</summary>
    /// <param name="whyRevoked">Judges the peer later; <see langword="null"/>: the caller does that itself.</param>
    public CheckedTlsOptions ServerOptions(Func<TlsPeer, string?>? whyRevoked = null) => new()
    {
        Problem = () => Problem,
        WhyRevoked = () => whyRevoked?.Invoke(Peer),
        ServerCertificateContext = certificates.Own,
        ClientCertificateRequired = certificates.Options.AsksForCertificate,
        CertificateChainPolicy = certificates.Anchors.CreatePolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            certificate is null ? AcceptWithoutCertificate() : Accept(certificate, chain, errors, isServer: false),
        EnabledSslProtocols = Protocols,
        CipherSuitesPolicy = CipherSuites,
        AllowRenegotiation = false,
        // A resumed session would trust a CA that has been replaced since.
        AllowTlsResume = false,
    };

    /// <summary>The options for a connection to a server.</summary>
    public SslClientAuthenticationOptions ClientOptions(string host) => new()
    {
        TargetHost = host,
        ClientCertificateContext = (certificates.ForDialing ?? certificates).Own,
        CertificateChainPolicy = certificates.Anchors.CreatePolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            Accept(certificate, chain, errors, isServer: true),
        EnabledSslProtocols = Protocols,
        CipherSuitesPolicy = CipherSuites,
        AllowTlsResume = false,
    };

    private bool AcceptWithoutCertificate()
    {
        if (certificates.Anchors.Clients.Count > 0 || certificates.Options.RequiresCertificate)
            Problem = "the peer has no certificate";
        return Problem is null;
    }

    private bool Accept(X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors, bool isServer)
    {
        // An unverified certificate must not give its owner a name.
        if (certificates.Options.TrustsEverybody)
            return true;
        if (shown is not X509Certificate2 certificate || chain is null)
        {
            Problem = "the peer has no certificate";
            return false;
        }

        // The anchors judge the chain, because the runtime finds fault with each that does not end at a root.
        var usage = isServer ? CertificateFit.ServerAuth : CertificateFit.ClientAuth;
        var verdict = certificates.Anchors.Judge(certificate, chain, usage);
        var isForAnotherHost =
            !IgnoresHost && (errors & ~SslPolicyErrors.RemoteCertificateChainErrors) != SslPolicyErrors.None;
        var mustBeMember = isServer || certificates.ForDialing is not null;
        var problem = isForAnotherHost
            ? "it is for another host name or address"
            : verdict.Problem ?? (mustBeMember && !verdict.IsMember ? "it is the certificate of a client" : null);
        if (!isServer && !HasAllowedName(certificate, certificates.Options))
            problem ??= "its name is not among the allowed ones";
        if (problem is not null)
        {
            Problem = Printable($"the peer's certificate ({certificate.Subject}) is refused: {problem}");
            Fault = verdict.HasExpired && !isForAnotherHost ? TlsFault.ExpiredCertificate : TlsFault.RefusedCertificate;
            return false;
        }

        Peer = new TlsPeer(verdict.IsMember, CommonName.Of(certificate))
        {
            Certificate = new PeerCertificate(
                Printable(certificate.Subject), TrustAnchors.IdOf(verdict.Path[^1], verdict.IsMember),
                verdict.Path.Min(each => each.NotAfter)),
            LacksClientName = certificates.Options.ClientRules is { } rules && !HasAllowedName(certificate, rules),
            NamesMember = certificates.Options.HasMemberAt is { } hasMemberAt
                ? NamesMember(certificate.RawData, hasMemberAt)
                : null,
        };
        return true;
    }

    private static bool HasAllowedName(X509Certificate2 certificate, TlsOptions rules)
    {
        var names = rules.AllowedCommonNames;
        var hosts = rules.AllowedHosts;
        return (names.Count == 0 || names.Contains(CommonName.Of(certificate)))
            && (hosts.Count == 0 || hosts.Any(host => CertificateFit.Names(certificate, $"{new HostPort(host, 0)}")));
    }

    /// <summary>The members change, and the handshake may run on any thread. So the loop asks later.</summary>
    private static Func<bool> NamesMember(byte[] shown, Func<Func<string, bool>, bool> hasMemberAt)
    {
        var certificate = X509CertificateLoader.LoadCertificate(shown);
        var (isForServers, hasNamed) = (CertificateFit.IsForServers(certificate), false);
        // A leader that removes itself must keep its connections until it has handed over.
        return () => hasNamed = hasNamed
            || (isForServers && hasMemberAt(address => CertificateFit.Names(certificate, address)));
    }

    /// <summary>The names in a certificate go into log files.</summary>
    private static string Printable(string text) =>
        string.Concat(text.Select(letter => char.IsControl(letter) ? '?' : letter));
}
