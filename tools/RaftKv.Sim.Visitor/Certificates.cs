using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftKv.Sim.Visitor;

/// <summary>The files for TLS on one host. Hosts share no disk, so each derives the same authorities.</summary>
internal static class Certificates
{
    private const string Folder = "/data/pki";

    public static string Of(string name) => $"{Folder}/{name}.crt";

    public static string KeyOf(string name) => $"{Folder}/{name}.key";

    /// <summary>Writes the authorities, and lets <c>certs</c> issue the other files.</summary>
    public static async Task CreateAsync(VisitedCluster cluster)
    {
        if (!cluster.HasTls)
            return;
        Directory.CreateDirectory(Folder);
        WriteAuthority("ca");
        WriteAuthority("client-ca");
        await CommandLine.RunAsync(
            $"certs {Folder} --host {string.Join(" --host ", VisitedCluster.Hosts)} --client root --client alice");
    }

    private static void WriteAuthority(string name)
    {
        using var key = ECDsa.Create(new ECParameters
        {
            Curve = ECCurve.NamedCurves.nistP256,
            D = SHA256.HashData(Encoding.UTF8.GetBytes(name)),
        });
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        var today = new DateTimeOffset(DateTime.UtcNow.Date, TimeSpan.Zero);
        using var certificate = request.CreateSelfSigned(today.AddDays(-1), today.AddYears(2));
        WriteDurably(Of(name), certificate.ExportCertificatePem());
        WriteDurably(KeyOf(name), key.ExportPkcs8PrivateKeyPem());
    }

    private static void WriteDurably(string path, string text)
    {
        using var file = File.Create(path);
        file.Write(Encoding.ASCII.GetBytes(text));
        file.Flush(flushToDisk: true);
    }
}
