using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The certificate that Kestrel finds when a program configures none, as after <c>dotnet dev-certs https --trust</c>.
/// It names all simulated hosts, and is the same in every run. Its key is no secret.
/// </summary>
internal static class DevelopmentCertificate
{
    /// <summary>The extension by which ASP.NET Core recognizes the certificate. Its one byte is a version.</summary>
    private const string Marker = "1.3.6.1.4.1.311.84.1.1";
    private const byte LatestVersion = 100;
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private static string[] _hosts = [];
    private static X509Certificate2? _last;

    /// <summary>Returns the certificate with its key. The caller must be outside the program.</summary>
    public static X509Certificate2 Of(ProgramHost host)
    {
        var aliases = host.Options.Services.Select(service => service.Name)
            .Concat(host.Options.Apis.Select(api => api.Host));
        string[] hosts = [.. host.World.Nodes.Select(node => node.Name).Union(aliases)];
        if (!hosts.SequenceEqual(_hosts))
            (_hosts, _last) = (hosts, Create(hosts, host.World));
        return _last!;
    }

    private static X509Certificate2 Create(string[] hosts, SimWorld world)
    {
        OpenSsl.RewindSimulatorsRandom();
        var names = new SubjectAlternativeNameBuilder();
        Array.ForEach(["localhost", .. hosts], names.AddDnsName);
        names.AddIpAddress(IPAddress.Loopback);
        names.AddIpAddress(IPAddress.IPv6Loopback);
        var address = new byte[4];
        foreach (var node in world.Nodes)
        {
            BinaryPrimitives.WriteUInt32BigEndian(address, Endpoint.AddressOf(node.Index));
            names.AddIpAddress(new IPAddress(address));
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build(critical: true));
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new(ServerAuthentication), new(ClientAuthentication)], true));
        request.CertificateExtensions.Add(new X509Extension(Marker, [LatestVersion], critical: false));
        using var certificate = request.Create(
            request.SubjectName, X509SignatureGenerator.CreateForECDsa(key), DateTimeOffset.UnixEpoch,
            new DateTimeOffset(9999, 1, 1, 0, 0, 0, TimeSpan.Zero), serialNumber: [1]);
        return certificate.CopyWithPrivateKey(key);
    }
}
