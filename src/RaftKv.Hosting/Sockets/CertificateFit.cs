using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftKv.Hosting.Sockets;

/// <summary>Finds out why others refuse a node's certificate. The node itself sees only closed connections.</summary>
internal static class CertificateFit
{
    public const string ServerAuth = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuth = "1.3.6.1.5.5.7.3.2";
    private const string AnyUsage = "2.5.29.37.0";

    /// <summary>Why everybody who dials the host refuses the certificate; <see langword="null"/> if it fits.</summary>
    public static string? AsServer(Certificates certificates, string host)
    {
        var own = certificates.Own!.TargetCertificate;
        if (!Permits(own, ServerAuth))
            return "lacks the extended key usage serverAuth";
        return MayName(own, host) ? null : $"does not name this node's host, {host}";
    }

    /// <summary>Why members with the same CA file refuse the certificate; <see langword="null"/> if it fits.</summary>
    public static string? AsMember(Certificates certificates)
    {
        if (certificates.ForDialing is { } dialing && AsMember(dialing) is { } reason)
            return $"goes with {dialing.Options.CertFile}, which {reason}";
        if (certificates.ForDialing is null && !Permits(certificates.Own!.TargetCertificate, ClientAuth))
            return "lacks the extended key usage clientAuth, which a node needs to dial other members";
        return certificates.HasTrustedIssuer ? null : "does not come from CaFile, or lacks its intermediate CA";
    }

    /// <summary>Why others would refuse a node with the next certificates, but not with the present ones.</summary>
    /// <param name="present">The certificates in use.</param>
    /// <param name="next">The certificates in the files.</param>
    /// <param name="hosts">The hosts at which others dial the node.</param>
    /// <param name="isForMembers">Whether members with the same CA file see the certificate.</param>
    /// <returns>The reason, which names the file; <see langword="null"/> if the node may change.</returns>
    public static string? WhyWorse(
        Certificates present, Certificates next, IEnumerable<string> hosts, bool isForMembers)
    {
        if (present.Own is null)
            return null;
        if (next.Own is null)
            return $"{next.Options.CertFile} is empty";
        var isValid = WhyInvalidNow(present) is null;
        if (isValid && WhyInvalidNow(next) is { } invalid)
            return invalid;
        var reason = !isValid ? null : hosts.Where(host => AsServer(present, host) is null)
            .Select(host => AsServer(next, host) ?? WhyNoLongerMemberAt(host, present, next))
            .FirstOrDefault(problem => problem is not null);
        if (reason is null && isValid && isForMembers && AsMember(present) is null)
            reason = AsMember(next);
        return reason is null
            ? TrialHandshake.WhyWorse(present, next, isForMembers)
            : $"the certificate in {next.Options.CertFile} {reason}";
    }

    /// <summary>Whether a certificate may be that of a server.</summary>
    public static bool IsForServers(X509Certificate2 certificate) => Permits(certificate, ServerAuth);

    /// <summary>Whether an alternative name matches the host of an address. The common name is a user's.</summary>
    public static bool Names(X509Certificate2 certificate, string address)
    {
        try
        {
            return certificate.MatchesHostname(HostPort.Parse(address).Host, allowCommonName: false);
        }
        catch (Exception unusual) when (unusual is ArgumentException or FormatException or CryptographicException)
        {
            return false;
        }
    }

    /// <summary>Where members and clients share a CA, only an alternative name makes a member.</summary>
    private static string? WhyNoLongerMemberAt(string host, Certificates present, Certificates next)
    {
        var address = $"{new HostPort(host, 0)}";
        return next.Options.HasMemberAt is not null && Names(present.Own!.TargetCertificate, address)
            && !Names(next.Own!.TargetCertificate, address)
            ? $"lacks this node's host, {host}, among its alternative names"
            : null;
    }

    private static string? WhyInvalidNow(Certificates certificates)
    {
        if (certificates.Ends.FirstOrDefault(end => end.At < DateTimeOffset.UtcNow) is { } expired)
            return $"a certificate in {expired.File} has expired";
        return certificates.Own!.TargetCertificate.NotBefore.ToUniversalTime() > DateTime.UtcNow
            ? $"the certificate in {certificates.Options.CertFile} is not valid yet"
            : certificates.ForDialing is { } dialing ? WhyInvalidNow(dialing) : null;
    }

    /// <summary>Whether a certificate allows an extended key usage.</summary>
    public static bool Permits(X509Certificate2 certificate, string usage) => certificate.Extensions
        .OfType<X509EnhancedKeyUsageExtension>()
        .All(listed => listed.EnhancedKeyUsages.Cast<Oid>().Any(oid => oid.Value == usage || oid.Value == AnyUsage));

    private static bool MayName(X509Certificate2 certificate, string host)
    {
        try
        {
            return !Ascii.IsValid(host) || certificate.MatchesHostname(host);
        }
        catch (Exception unusual) when (unusual is ArgumentException or CryptographicException)
        {
            // Only the handshake can judge such a name.
            return true;
        }
    }
}
