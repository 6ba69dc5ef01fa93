using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Hosting.Disk;
using RaftKv.Rpc;

namespace RaftKv.Node.Startup;

/// <summary>
/// Certificates for trials and development: a CA for nodes, another one for clients, and certificates of both. The CAs
/// stay when the others are renewed.
/// </summary>
/// <param name="directory">The directory. It need not exist.</param>
/// <param name="time">The clock for the validity; by default, the system's.</param>
internal sealed class CertificateDirectory(string directory, TimeProvider? time = null)
{
    /// <summary>The name of the client's certificate, and of its files.</summary>
    public const string DefaultClient = "client";

    /// <summary>The name of the nodes' files.</summary>
    public const string Node = "node";

    private static readonly TimeSpan _ofAuthorities = TimeSpan.FromDays(3650);
    private static readonly TimeSpan _ofCertificates = TimeSpan.FromDays(365);

    private readonly List<string> _warnings = [];

    /// <summary>Names the new certificates that end early.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The absolute path of the directory.</summary>
    public string FullPath { get; } = Path.GetFullPath(directory);

    /// <summary>The files for a node.</summary>
    public TlsOptions ForNodes => new()
    {
        CaFile = FileOf("ca.crt"),
        CertFile = FileOf("node.crt"),
        KeyFile = FileOf("node.key"),
        ClientCaFile = FileOf("client-ca.crt"),
    };

    /// <summary>The files for a client.</summary>
    public TlsOptions ForClients(string name = DefaultClient) => new()
    {
        CaFile = FileOf("ca.crt"),
        CertFile = FileOf($"{name}.crt"),
        KeyFile = FileOf($"{name}.key"),
    };

    private DateTimeOffset Now => (time ?? TimeProvider.System).GetUtcNow();

    /// <summary>An hour ago, because the clocks of other machines may be behind.</summary>
    private DateTimeOffset Start => Now.AddHours(-1);

    /// <summary>Whether the directory has the certificate or the key of this name.</summary>
    public bool Has(string name) => File.Exists(FileOf($"{name}.crt")) || File.Exists(FileOf($"{name}.key"));

    /// <summary>Makes or replaces certificates. Makes a CA that they need if it is absent.</summary>
    /// <param name="hosts">
    /// The names and IP addresses of the nodes; none: their certificate stays. The new one keeps the old one's names.
    /// </param>
    /// <param name="clients">The names of the clients.</param>
    /// <returns>The hosts of the nodes' new certificate.</returns>
    /// <exception cref="UsageException">The directory cannot be written, or a CA in it cannot be used.</exception>
    public IReadOnlyList<string> Create(IReadOnlyCollection<string> hosts, IReadOnlyCollection<string> clients)
    {
        try
        {
            PrivateFiles.CreateDirectory(FullPath);
            string[] all = hosts.Count > 0 ? [.. hosts.Union(PresentHosts(), StringComparer.OrdinalIgnoreCase)] : [];
            // Both come first, so that a CA that cannot be used changes no certificate.
            using var ofNodes = all.Length > 0 ? Authority("ca", "RaftKv nodes") : null;
            using var ofClients = clients.Count > 0 || !Has("client-ca")
                ? Authority("client-ca", "RaftKv clients")
                : null;
            if (ofNodes is not null)
                Issue(ofNodes, Node, "RaftKv node", all);
            foreach (var client in clients)
                Issue(ofClients!, client, client, []);
            return all;
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new UsageException($"Cannot make certificates in {FullPath}: {exception.Message}");
        }
    }

    /// <summary>The hosts that the nodes' certificate names; none if there is no certificate.</summary>
    private List<string> PresentHosts()
    {
        var hosts = new List<string>();
        if (!File.Exists(ForNodes.CertFile))
            return hosts;
        using var certificate = X509Certificate2.CreateFromPem(File.ReadAllText(ForNodes.CertFile));
        foreach (var names in certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>())
        {
            hosts.AddRange(names.EnumerateDnsNames());
            hosts.AddRange(names.EnumerateIPAddresses().Select(address => address.ToString()));
        }

        return hosts;
    }

    private X509Certificate2 SignSelf(string commonName)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={commonName}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request.CreateSelfSigned(Start, Now + _ofAuthorities);
    }

    private X509Certificate2 Authority(string file, string commonName)
    {
        if (File.Exists(FileOf($"{file}.crt")) != File.Exists(FileOf($"{file}.key")))
            throw new IOException(
                $"it has only one of {file}.crt and {file}.key. Put the other one back: the nodes would not trust a "
                + "new CA.");
        if (Has(file))
            return Load(file);
        var authority = SignSelf(commonName);
        using var key = authority.GetECDsaPrivateKey()!;
        Write(file, authority, key);
        return authority;
    }

    private X509Certificate2 Load(string file)
    {
        var authority = X509Certificate2.CreateFromPemFile(FileOf($"{file}.crt"), FileOf($"{file}.key"));
        if (WhyUnfit(authority) is not { } problem)
            return authority;
        authority.Dispose();
        throw new IOException($"{file}.crt {problem}");
    }

    private string? WhyUnfit(X509Certificate2 authority)
    {
        var (from, to) = (authority.NotBefore.ToUniversalTime(), authority.NotAfter.ToUniversalTime());
        if (Now < from || Now >= to)
            return $"is valid from {from:u} to {to:u}, but it is {Now:u}. Check the clock, or use a new directory.";
        if (!authority.Extensions.OfType<X509BasicConstraintsExtension>().Any(basic => basic.CertificateAuthority))
            return "is no certificate of an authority.";
        using var key = authority.GetECDsaPublicKey();
        return key is null ? "has no ECDSA key, and this command signs with no other kind." : null;
    }

    private void Issue(X509Certificate2 authority, string file, string commonName, string[] hosts)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName(commonName);
        var request = new CertificateRequest(name.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.DigitalSignature, critical: true));
        var purposes = new OidCollection { new("1.3.6.1.5.5.7.3.2", "client authentication") };
        if (hosts.Length > 0)
        {
            purposes.Add(new("1.3.6.1.5.5.7.3.1", "server authentication"));
            request.CertificateExtensions.Add(Names(hosts));
        }

        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(purposes, critical: false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        // A certificate is valid only while its authority is.
        var from = Start > authority.NotBefore ? Start : authority.NotBefore;
        var to = Now + _ofCertificates;
        if (to > authority.NotAfter)
        {
            to = authority.NotAfter;
            _warnings.Add($"{file}.crt ends on {to:u}, with its authority. Make a new directory before then.");
        }

        using var certificate = request.Create(authority, from, to, RandomNumberGenerator.GetBytes(16));
        Write(file, certificate, key);
    }

    /// <summary>The alternative names of a server with these host names and IP addresses.</summary>
    public static X509Extension Names(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (IPAddress.TryParse(host, out var address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        return names.Build();
    }

    private void Write(string name, X509Certificate2 certificate, ECDsa key)
    {
        PrivateFiles.Replace(FileOf($"{name}.key"), key.ExportPkcs8PrivateKeyPem() + "\n");
        PrivateFiles.Replace(FileOf($"{name}.crt"), certificate.ExportCertificatePem() + "\n");
    }

    private string FileOf(string name) => Path.Combine(FullPath, name);
}
