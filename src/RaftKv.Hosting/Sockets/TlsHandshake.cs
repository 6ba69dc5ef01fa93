using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace RaftKv.Hosting.Sockets;

/// <summary>A peer, as its certificate describes it.</summary>
/// <param name="IsMember">Whether the certificate comes from the CA of the nodes.</param>
/// <param name="Name">The common name in the certificate; <see langword="null"/> without one.</param>
internal readonly record struct TlsPeer(bool IsMember, string? Name = null);

/// <summary>The rules for one handshake, and what it has found out about the peer.</summary>
internal sealed class TlsHandshake(Certificates certificates)
{
    private const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>The peer, as its certificate describes it.</summary>
    public TlsPeer Peer { get; private set; }

    /// <summary>Why this side refuses the peer's certificate; <see langword="null"/> if it does not.</summary>
    public string? Problem { get; private set; }

    /// <summary>The options of a server. Members always show a certificate, clients if they have to.</summary>
    public SslServerAuthenticationOptions ServerOptions() => new()
    {
        ServerCertificateContext = certificates.Own,
        ClientCertificateRequired = true,
        CertificateChainPolicy = Trust([.. certificates.Members, .. certificates.Clients]),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            certificate is null ? AcceptWithoutCertificate() : Accept(certificate, chain, errors),
        EnabledSslProtocols = Protocols,
        AllowRenegotiation = false,
        // A resumed session would trust a CA that has been replaced since.
        AllowTlsResume = false,
    };

    /// <summary>The options for a connection to a server.</summary>
    public SslClientAuthenticationOptions ClientOptions(string host) => new()
    {
        TargetHost = host,
        ClientCertificateContext = certificates.Own,
        CertificateChainPolicy = Trust(certificates.Members),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) => Accept(certificate, chain, errors),
        EnabledSslProtocols = Protocols,
        AllowTlsResume = false,
    };

    private static X509ChainPolicy Trust(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            // A stranger's certificate can name any address to load further certificates from.
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    private bool AcceptWithoutCertificate()
    {
        if (certificates.Clients.Count > 0)
            Problem = "the peer has no certificate";
        return Problem is null;
    }

    private bool Accept(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors != SslPolicyErrors.None || certificate is null || chain is null)
        {
            Problem = $"the peer's certificate ({certificate?.Subject}) is refused: {Describe(chain, errors)}";
            return false;
        }

        var isMember = Certificates.IsAmong(certificates.Members, chain.ChainElements[^1].Certificate);
        var name = ((X509Certificate2)certificate).GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        // The name goes into log files.
        Peer = new TlsPeer(isMember, string.Concat(name.Select(letter => char.IsControl(letter) ? '?' : letter)));
        return true;
    }

    private static string Describe(X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
            return "it is for another host name or address";
        var problems = chain?.ChainStatus.Select(status => status.StatusInformation.Trim().TrimEnd('.')) ?? [];
        return string.Join(", ", problems.Distinct().DefaultIfEmpty($"{errors}"));
    }
}
