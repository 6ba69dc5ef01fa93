using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Hosting.Sockets;

/// <summary>The own certificate and the CAs to trust.</summary>
/// <param name="Own">The own certificate with its chain; <see langword="null"/> for a client without one.</param>
/// <param name="Anchors">The CAs of nodes and clients.</param>
internal sealed record Certificates(SslStreamCertificateContext? Own, TrustAnchors Anchors)
{
    /// <summary>The files, and the rules for peers.</summary>
    public required TlsOptions Options { get; init; }

    /// <summary>When the own certificate expires, in UTC.</summary>
    public string ValidUntil => $"{Own?.TargetCertificate.NotAfter.ToUniversalTime():u}";

    /// <summary>For a node: the ends of the certificates that it needs.</summary>
    public IReadOnlyList<CertificateExpiry> Ends { get; private init; } = [];

    /// <summary>The text of the file whose certificates this side shows when it dials.</summary>
    public string DialText { get; private init; } = "";

    /// <summary>For a node: whether its certificate comes from a CA in its own files.</summary>
    public bool HasTrustedIssuer { get; private init; }

    /// <summary>The same with <see cref="TlsOptions.DialCertFile"/>; <see langword="null"/> without one.</summary>
    public Certificates? ForDialing { get; private init; }

    /// <summary>The next end among the certificates in a file; <see langword="null"/> if it cannot be read.</summary>
    public static CertificateExpiry? ExpiryIn(string file, DateTimeOffset now)
    {
        try
        {
            // A pipe gives its content only once, and the handshake needs it.
            using var text = File.OpenText(file);
            if (!text.BaseStream.CanSeek)
                return null;
            var all = new X509Certificate2Collection();
            all.ImportFromPem(text.ReadToEnd());
            // The file may have an expired issuer beside its renewal.
            var needed = all.Take(1).Concat(all.Skip(1).Where(issuer => issuer.NotAfter > now));
            return CertificateExpiry.MostUrgent(needed.Select(each => EndOf(file, each)), now);
        }
        catch (Exception failure) when (TlsCredentials.IsFailure(failure))
        {
            return null;
        }
    }

    /// <summary>These certificates, with the own one's issuer as the only anchor, or else with itself.</summary>
    public Certificates TrustingOwnIssuer()
    {
        var issuer = Own!.IntermediateCertificates.FirstOrDefault() ?? Own.TargetCertificate;
        return this with { Anchors = new TrustAnchors([issuer], []) };
    }

    /// <exception cref="CryptographicException">A text has no valid certificate or key.</exception>
    /// <exception cref="ArgumentException">The texts do not fit together; the message says why.</exception>
    public static Certificates Parse(TlsOptions options, TlsTexts texts, bool isNode)
    {
        var anchors = new TrustAnchors(
            Authorities(options.CaFile, texts.Ca), Authorities(options.ClientCaFile, texts.ClientCa));
        if (anchors.Shared is { } shared)
            throw new ArgumentException(
                $"{options.CaFile} and {options.ClientCaFile} have the same CA ({shared.Subject}), so every client "
                + "could act as a member of the cluster. Nodes and clients need CAs of their own. If these have a "
                + "common root, leave the root out of the files."
                + (options.DialCertFile.Length > 0 ? " Or name the members with --peer-cert-allowed-cn." : ""));
        if (texts.Cert.Length == 0)
            return new Certificates(null, anchors) { Options = options };
        var (own, sent) = (ParseOwn(options, texts.Cert, texts.Key), new X509Certificate2Collection());
        sent.ImportFromPem(texts.Cert);
        var certificates = new Certificates(ContextOf(own, sent), anchors) { Options = options, DialText = texts.Cert };
        return isNode ? certificates.CheckNode(options, own, sent).WithDialing(texts) : certificates;
    }

    /// <summary>
    /// The runtime sends the chain that it builds itself. That would end at the first root, in the file or in the
    /// machine's store, and so leave out a cross-signed edition of it.
    /// </summary>
    private static SslStreamCertificateContext ContextOf(X509Certificate2 own, X509Certificate2Collection sent)
    {
        X509Certificate2Collection issuers = [.. sent.Where(each => !TrustAnchors.IsSelfSigned(each))];
        var withoutRoots = issuers.Count > 0 ? SslCertificateTrust.CreateForX509Collection(issuers) : null;
        return SslStreamCertificateContext.Create(own, issuers, offline: true, withoutRoots);
    }

    private static CertificateExpiry EndOf(string file, X509Certificate2 certificate) =>
        new(file, certificate.NotAfter) { From = certificate.NotBefore };

    private Certificates WithDialing(TlsTexts texts)
    {
        if (Options.DialCertFile.Length == 0)
            return this;
        var files = Options with { CertFile = Options.DialCertFile, KeyFile = Options.DialKeyFile, DialCertFile = "" };
        var dialing = Parse(files, texts with { Cert = texts.DialCert, Key = texts.DialKey }, isNode: true);
        if (dialing.Own is null)
            throw new ArgumentException($"{files.CertFile} is empty.");
        return this with { ForDialing = dialing, Ends = [.. Ends, .. dialing.Ends], DialText = dialing.DialText };
    }

    /// <summary>Checks that a node would not take its own certificate for that of a client.</summary>
    /// <returns>These certificates with the properties of a node.</returns>
    private Certificates CheckNode(TlsOptions options, X509Certificate2 own, X509Certificate2Collection sent)
    {
        using var chain = new X509Chain { ChainPolicy = Anchors.CreatePolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(sent);
        chain.Build(own);
        var verdict = Anchors.Judge(own, chain);
        if (verdict is { IsMember: false, Path: [.., var issuer] })
            throw new ArgumentException(
                $"{options.CertFile} is the certificate of a client: its nearest trusted issuer ({issuer.Subject}) is "
                + $"in {options.ClientCaFile}. Give the node a certificate from a CA of its own in {options.CaFile}. "
                + "Never move the clients' CA there: every client could act as a member.");

        List<CertificateExpiry> ends = [EndOf(options.CertFile, own)];
        for (var i = 1; i < verdict.Path.Count; i++)
            ends.Add(EndOf(i == verdict.Path.Count - 1 ? options.CaFile : options.CertFile, verdict.Path[i]));
        // During a rotation, the file still has the old CA.
        if (Anchors.Clients.Count > 0)
            ends.Add(EndOf(options.ClientCaFile, Anchors.Clients.MaxBy(authority => authority.NotAfter)!));
        return this with { Ends = ends, HasTrustedIssuer = verdict.Path.Count > 0 };
    }

    private static X509Certificate2 ParseOwn(TlsOptions options, string certificate, string key)
    {
        X509Certificate2 own;
        try
        {
            RequireUsableKey(options, certificate);
            own = X509Certificate2.CreateFromPem(certificate, key);
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw new ArgumentException(
                $"{options.CertFile} and {options.KeyFile} are not a certificate and its private key in PEM format: "
                + exception.Message, exception);
        }

        // Windows cannot use keys that exist in memory only.
        return OperatingSystem.IsWindows()
            ? X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null)
            : own;
    }

    /// <exception cref="IOException">The runtime has no TLS for the certificate's kind of key.</exception>
    private static void RequireUsableKey(TlsOptions options, string certificate)
    {
        using var parsed = X509Certificate2.CreateFromPem(certificate);
        var kind = parsed.GetKeyAlgorithm() switch
        {
            "1.3.101.112" => "Ed25519",
            "1.3.101.113" => "Ed448",
            _ => null,
        };
        if (kind is not null)
            throw new IOException(
                $"{options.CertFile} has an {kind} key, and .NET cannot use {kind} keys for TLS. Issue the "
                + "certificate again with an ECDSA or RSA key.");
    }

    private static X509Certificate2Collection Authorities(string file, string text)
    {
        var authorities = new X509Certificate2Collection();
        if (file.Length == 0)
            return authorities;
        authorities.ImportFromPem(text);
        return authorities.Count > 0
            ? authorities
            : throw new ArgumentException($"{file} has no certificate in PEM format.");
    }
}
