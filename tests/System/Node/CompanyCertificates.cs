using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Rpc;

namespace RaftKv.SystemTests.Node;

/// <summary>Certificates with intermediate CAs, as companies have them. Each is known by a short name.</summary>
internal sealed class CompanyCertificates : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, (X509Certificate2 Certificate, ECDsa Key)> _issued = [];

    /// <summary>Issues a certificate. One without dots in its name is a CA.</summary>
    /// <param name="name">The short name.</param>
    /// <param name="issuer">The CA; <see langword="null"/> for a root.</param>
    /// <param name="days">In how many days it expires.</param>
    /// <param name="editionOf">Another certificate whose subject and key this one has.</param>
    /// <param name="signer">The CA that really signs, if it is not the issuer.</param>
    /// <param name="usage">The only extended key usage; <see langword="null"/> for all.</param>
    /// <param name="host">The address that it names; <see langword="null"/>: 127.0.0.1.</param>
    /// <param name="subject">Its common name; <see langword="null"/>: the short name.</param>
    /// <param name="life">The time until it expires, instead of the days.</param>
    public void Issue(
        string name, string? issuer, int days = 100, string? editionOf = null, string? signer = null,
        string? usage = null, string? host = null, string? subject = null, TimeSpan? life = null)
    {
        var key = editionOf is null ? ECDsa.Create(ECCurve.NamedCurves.nistP256) : _issued[editionOf].Key;
        var request = new CertificateRequest($"CN={subject ?? editionOf ?? name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(!name.Contains('.'), false, 0, true));
        if (usage is not null)
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], false));
        var hosts = new SubjectAlternativeNameBuilder();
        hosts.AddIpAddress(host is null ? IPAddress.Loopback : IPAddress.Parse(host));
        request.CertificateExtensions.Add(hosts.Build());
        var certificate = request.Create(
            issuer is null ? request.SubjectName : _issued[issuer].Certificate.SubjectName,
            X509SignatureGenerator.CreateForECDsa(issuer is null ? key : _issued[signer ?? issuer].Key),
            DateTimeOffset.UtcNow.AddDays(-10), DateTimeOffset.UtcNow + (life ?? TimeSpan.FromDays(days)),
            [1, (byte)_issued.Count]);
        _issued[name] = (certificate, key);
    }

    /// <summary>Writes files. Each argument lists the certificates of one file, separated by spaces.</summary>
    public TlsOptions Files(string ca, string own, string clientCa = "")
    {
        var keyFile = _directory.File($"{own}.key");
        File.WriteAllText(keyFile, _issued[own.Split(' ')[0]].Key.ExportPkcs8PrivateKeyPem());
        return new() { CaFile = Join(ca), CertFile = Join(own), KeyFile = keyFile, ClientCaFile = Join(clientCa) };
    }

    public void Dispose()
    {
        foreach (var (certificate, key) in _issued.Values)
        {
            certificate.Dispose();
            key.Dispose();
        }

        _directory.Dispose();
    }

    private string Join(string names)
    {
        if (names.Length == 0)
            return "";
        var file = _directory.File($"{names}.pem");
        File.WriteAllLines(file, names.Split(' ').Select(name => _issued[name].Certificate.ExportCertificatePem()));
        return file;
    }
}
