using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Rpc;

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

    /// <summary>For a node: the first to expire among the certificates that it needs.</summary>
    public (string File, DateTimeOffset At)? FirstExpiry { get; private init; }

    /// <summary>For a node: whether its certificate comes from a CA in its own files.</summary>
    public bool HasTrustedIssuer { get; private init; }

    /// <summary>The same with <see cref="TlsOptions.DialCertFile"/>; <see langword="null"/> without one.</summary>
    public Certificates? ForDialing { get; private init; }

    /// <exception cref="CryptographicException">A text has no valid certificate or key.</exception>
    /// <exception cref="ArgumentException">The texts do not fit together; the message says why.</exception>
    public static Certificates Parse(TlsOptions options, string[] texts, bool isNode)
    {
        var anchors = new TrustAnchors(
            Authorities(options.CaFile, texts[0]), Authorities(options.ClientCaFile, texts[3]));
        if (anchors.Shared is { } shared)
            throw new ArgumentException(
                $"{options.CaFile} and {options.ClientCaFile} have the same CA ({shared.Subject}), so every client "
                + "could act as a member of the cluster. Nodes and clients need CAs of their own. If these have a "
                + "common root, leave the root out of the files."
                + (options.DialCertFile.Length > 0 ? " Or name the members with --peer-cert-allowed-cn." : ""));
        if (texts[1].Length == 0)
            return new Certificates(null, anchors) { Options = options };
        var (own, sent) = (ParseOwn(options, texts[1], texts[2]), new X509Certificate2Collection());
        sent.ImportFromPem(texts[1]);
        var context = SslStreamCertificateContext.Create(own, sent, offline: true);
        var certificates = new Certificates(context, anchors) { Options = options };
        return isNode ? certificates.CheckNode(options, own, sent).WithDialing(texts) : certificates;
    }

    private Certificates WithDialing(string[] texts)
    {
        if (Options.DialCertFile.Length == 0)
            return this;
        var files = Options with { CertFile = Options.DialCertFile, KeyFile = Options.DialKeyFile, DialCertFile = "" };
        var dialing = Parse(files, [texts[0], texts[4], texts[5], texts[3]], isNode: true);
        if (dialing.Own is null)
            throw new ArgumentException($"{files.CertFile} is empty.");
        var first = dialing.FirstExpiry?.At < FirstExpiry?.At ? dialing.FirstExpiry : FirstExpiry;
        return this with { ForDialing = dialing, FirstExpiry = first };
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

        List<(string File, DateTimeOffset At)> ends = [(options.CertFile, own.NotAfter)];
        for (var i = 1; i < verdict.Path.Count; i++)
            ends.Add((i == verdict.Path.Count - 1 ? options.CaFile : options.CertFile, verdict.Path[i].NotAfter));
        // During a rotation, the file still has the old CA.
        if (Anchors.Clients.Count > 0)
            ends.Add((options.ClientCaFile, Anchors.Clients.Max(authority => authority.NotAfter)));
        return this with { FirstExpiry = ends.MinBy(end => end.At), HasTrustedIssuer = verdict.Path.Count > 0 };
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
