using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftKv.LibraryPrograms;

/// <summary>Makes an authority and a certificate, and uses them from files, with a check in both directions.</summary>
internal static class Certificates
{
    public static async Task CheckAsync()
    {
        WriteFiles();
        var own = X509CertificateLoader.LoadPkcs12FromFile("/data/own.pfx", "secret");
        // Kestrel's configuration uses this constructor, which tries one format after another on the same file.
        Trace.Assert(new X509Certificate2("/data/own.pfx", "secret").Equals(own));
        Trace.Assert(new X509Certificate2("/data/own.der").Equals(own));
        Trace.Assert(!await ConnectsAsync(own, "shop", SslProtocols.Tls13), "nobody trusts the authority yet");
        using var roots = new X509Store(StoreName.Root, StoreLocation.CurrentUser, OpenFlags.ReadWrite);
        Trace.Assert(roots.Certificates.Count == 0, "another host or seed has filled the store");
        roots.Add(X509CertificateLoader.LoadCertificateFromFile("/data/authority.pem"));
        Trace.Assert(await ConnectsAsync(own, "shop", SslProtocols.Tls12), "TLS 1.2");
        Trace.Assert(await ConnectsAsync(own, "shop", SslProtocols.Tls13), "TLS 1.3");
        Trace.Assert(!await ConnectsAsync(own, "bank", SslProtocols.Tls13), "the name is wrong");
        await Task.Delay(TimeSpan.FromSeconds(3));
        Trace.Assert(!await ConnectsAsync(own, "shop", SslProtocols.Tls13), "the certificate has expired");
        Console.WriteLine(Convert.ToHexString(
            own.GetRSAPrivateKey()!.SignData("x"u8, HashAlgorithmName.SHA256, RSASignaturePadding.Pss)));
    }

    private static void WriteFiles()
    {
        var now = DateTimeOffset.UtcNow;
        var issuer = new CertificateRequest(
            "CN=authority", ECDsa.Create(ECCurve.NamedCurves.nistP256), HashAlgorithmName.SHA256);
        issuer.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        var authority = issuer.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        var key = RSA.Create(2048);
        var own = new CertificateRequest("CN=shop", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1).Create(
            authority.SubjectName, X509SignatureGenerator.CreateForECDsa(authority.GetECDsaPrivateKey()!),
            now.AddDays(-1), now.AddSeconds(2), [1]);
        File.WriteAllText("/data/authority.pem", authority.ExportCertificatePem());
        File.WriteAllBytes("/data/own.der", own.RawData);
        File.WriteAllBytes("/data/own.pfx", own.CopyWithPrivateKey(key).Export(X509ContentType.Pfx, "secret"));
    }

    private static async Task<bool> ConnectsAsync(X509Certificate2 certificate, string name, SslProtocols protocol)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = new TcpClient();
        await socket.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        await using var client = new SslStream(socket.GetStream());
        await using var server = new SslStream((await listener.AcceptTcpClientAsync()).GetStream());
        var accepted = server.AuthenticateAsServerAsync(certificate, true, checkCertificateRevocation: false);
        try
        {
            await client.AuthenticateAsClientAsync(name, [certificate], protocol, checkCertificateRevocation: false);
            await accepted;
            return server.IsMutuallyAuthenticated && server.SslProtocol == protocol;
        }
        catch (AuthenticationException)
        {
            return false;
        }
    }
}
