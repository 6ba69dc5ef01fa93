using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftKv.Torture.Drills;

/// <summary>An authority, the certificate of the members' client ports, and that of <c>etcdctl</c>.</summary>
internal sealed class DrillCertificates : IDisposable
{
    private static readonly Oid _serverUse = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid _clientUse = new("1.3.6.1.5.5.7.3.2");

    private readonly string _directory;
    private readonly ECDsa _authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    // With one key for all, a renewal replaces a single file, and no client reads half of a pair.
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly X509Certificate2 _authority;

    public DrillCertificates(string directory)
    {
        _directory = directory;
        var request = new CertificateRequest("CN=drills", _authorityKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        _authority = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(2));
        File.WriteAllText(PathOf("ca.crt"), _authority.ExportCertificatePem());
        File.WriteAllText(PathOf("all.key"), _key.ExportPkcs8PrivateKeyPem());
        Issue("member", LongLife);
        Issue("observer", LongLife);
        RenewClient(LongLife);
    }

    public static TimeSpan LongLife { get; } = TimeSpan.FromDays(365);

    public string[] MemberFlags =>
    [
        "--client-cert-auth", "--trusted-ca-file", PathOf("ca.crt"),
        "--cert-file", PathOf("member.crt"), "--key-file", PathOf("all.key"),
    ];

    public string[] EtcdctlFlags =>
        ["--cacert", PathOf("ca.crt"), "--cert", PathOf("client.crt"), "--key", PathOf("all.key")];

    /// <summary>When the present certificate of <c>etcdctl</c> expires.</summary>
    public DateTimeOffset ClientExpiry { get; private set; }

    /// <summary>The options of this process, whose certificate outlasts the drill.</summary>
    public SslClientAuthenticationOptions ForObserver() => new()
    {
        ClientCertificates = [X509Certificate2.CreateFromPemFile(PathOf("observer.crt"), PathOf("all.key"))],
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { _authority },
        },
    };

    /// <summary>Replaces the certificate of <c>etcdctl</c>, which reads it for each connection.</summary>
    public void RenewClient(TimeSpan life) => ClientExpiry = Issue("client", life);

    public void Dispose()
    {
        _authority.Dispose();
        _authorityKey.Dispose();
        _key.Dispose();
    }

    private string PathOf(string name) => Path.Combine(_directory, name);

    private DateTimeOffset Issue(string name, TimeSpan life)
    {
        var request = new CertificateRequest($"CN={name}", _key, HashAlgorithmName.SHA256);
        var hosts = new SubjectAlternativeNameBuilder();
        hosts.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(hosts.Build());
        // etcd's JSON gateway is a client of its own member.
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([_serverUse, _clientUse], critical: false));
        var now = DateTimeOffset.UtcNow;
        using var issued = request.Create(_authority, now.AddMinutes(-1), now + life, Guid.NewGuid().ToByteArray());
        File.WriteAllText(PathOf("next.crt"), issued.ExportCertificatePem());
        File.Move(PathOf("next.crt"), PathOf($"{name}.crt"), overwrite: true);
        return now + life;
    }
}
