using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Hosting.Disk;
using RaftKv.Rpc;

namespace RaftKv.Node.Startup;

/// <summary>A self-signed certificate of <c>--auto-tls</c> or <c>--peer-auto-tls</c>.</summary>
internal static class AutomaticCertificate
{
    private const int ValidYears = 100;

    /// <summary>Names the files, and creates nothing.</summary>
    /// <param name="dataDirectory">The member's data directory.</param>
    /// <param name="side"><c>client</c> or <c>peer</c>.</param>
    public static TlsOptions In(string dataDirectory, string side)
    {
        var directory = Path.Combine(dataDirectory, "fixtures", side);
        var certificate = Path.Combine(directory, "cert.pem");
        return new TlsOptions
        {
            CertFile = certificate,
            KeyFile = Path.Combine(directory, "key.pem"),
            CaFile = certificate,
            IsAutomatic = true,
        };
    }

    /// <summary>Makes the files, unless they exist. Clients may have pinned the certificate.</summary>
    /// <exception cref="UsageException">The files cannot be written.</exception>
    public static void Create(TlsOptions files, IEnumerable<string> hosts)
    {
        if (File.Exists(files.CertFile))
            return;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("O=RaftKv", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(CertificateDirectory.Names(hosts.Union(["localhost", "127.0.0.1"])));
        var now = DateTimeOffset.UtcNow;
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(ValidYears));
        try
        {
            PrivateFiles.CreateDirectory(Path.GetDirectoryName(files.CertFile)!);
            // The certificate comes last, so that a crash never leaves it without its key.
            PrivateFiles.Replace(files.KeyFile, key.ExportPkcs8PrivateKeyPem());
            PrivateFiles.Replace(files.CertFile, certificate.ExportCertificatePem());
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"Cannot make the automatic certificate {files.CertFile}: {failure.Message}");
        }
    }
}
