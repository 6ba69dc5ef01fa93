using System.Net.Security;
using System.Security.Authentication;
using RaftKv.Maintenance;
using RaftKv.Rpc;

namespace RaftKv.Node.Startup;

/// <summary>Translates etcd's flags for TLS. The two ports have files of their own.</summary>
internal static class EtcdTls
{
    /// <summary>The rules for other members. Their CA may issue the certificates of clients, too.</summary>
    /// <exception cref="UsageException">A file is missing.</exception>
    public static TlsOptions ForPeers(EtcdArguments flags, MemberAddresses members) => Restrict(flags, new TlsOptions
    {
        CertFile = Required(flags, "peer-cert-file", "Peer URLs with https need"),
        KeyFile = Required(flags, "peer-key-file", "Peer URLs with https need"),
        CaFile = Required(flags, "peer-trusted-ca-file", "Peer URLs with https need"),
        RequiresCertificate = true,
        HasMemberAt = members.Any,
    });

    /// <summary>The rules for clients. As in etcd, a CA alone makes their certificates necessary.</summary>
    /// <exception cref="UsageException">A file is missing.</exception>
    public static TlsOptions ForClients(EtcdArguments flags)
    {
        var own = Required(flags, "cert-file", "Client URLs with https need");
        var authority = flags.IsOn("client-cert-auth")
            ? Required(flags, "trusted-ca-file", "--client-cert-auth needs")
            : flags.Given("trusted-ca-file");
        return Restrict(flags, new TlsOptions
        {
            CertFile = own,
            KeyFile = Required(flags, "key-file", "Client URLs with https need"),
            CaFile = authority ?? own,
            RequiresCertificate = authority is not null,
            AsksForCertificate = authority is not null,
        });
    }

    private static string Required(EtcdArguments flags, string name, string who) =>
        flags.Given(name) ?? throw new UsageException($"{who} --{name}.");

    private static TlsOptions Restrict(EtcdArguments flags, TlsOptions options)
    {
        var (least, most) = (Version(flags, "tls-min-version"), Version(flags, "tls-max-version"));
        var versions = (least == SslProtocols.Tls13 ? SslProtocols.None : SslProtocols.Tls12)
            | (most == SslProtocols.Tls12 ? SslProtocols.None : SslProtocols.Tls13);
        return versions == SslProtocols.None
            ? throw flags.Invalid("tls-max-version", "must not be below --tls-min-version")
            : options with { Versions = (int)versions, CipherSuites = CipherSuites(flags) };
    }

    private static SslProtocols? Version(EtcdArguments flags, string name) => flags.Given(name) switch
    {
        null => null,
        "TLS1.2" => SslProtocols.Tls12,
        "TLS1.3" => SslProtocols.Tls13,
        _ => throw flags.Invalid(name, "must be TLS1.2 or TLS1.3"),
    };

    /// <summary>As in Go, the list does not restrict TLS 1.3, and two names may lack their ending.</summary>
    private static ushort[]? CipherSuites(EtcdArguments flags)
    {
        if (flags.Items("cipher-suites") is not [_, ..] names)
            return null;
        if (OperatingSystem.IsWindows())
            throw new UsageException("--cipher-suites cannot be honoured. Windows chooses the cipher suites.");
        return
        [
            .. from name in names.Concat(["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305"])
               let full = name.EndsWith("POLY1305", StringComparison.Ordinal) ? $"{name}_SHA256" : name
               select full.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse(full, out TlsCipherSuite suite)
                   ? (ushort)suite
                   : throw new UsageException($"--cipher-suites has the unknown name '{name}'."),
        ];
    }
}
