using System.Net.Security;
using System.Security.Authentication;
using RaftKv.Rpc;
using RaftKv.Startup;

namespace RaftKv.Node.Startup;

/// <summary>Translates etcd's flags for TLS. The two ports have files of their own.</summary>
internal static class EtcdTls
{
    /// <summary>The rules for other members. Their CA may issue the certificates of clients, too.</summary>
    /// <exception cref="UsageException">A file is missing.</exception>
    public static TlsOptions ForPeers(EtcdArguments flags, string directory, MemberAddresses members)
    {
        var own = OwnFiles(flags, "peer-", directory, "Peer URLs with https need");
        var allowed = WithAllowedNames(flags, "peer", own);
        if (own.IsAutomatic && allowed.HasAllowedNames)
            throw new UsageException("--peer-auto-tls verifies no certificate, so it cannot check the allowed names.");
        if (own.IsAutomatic)
            return Restrict(flags, own with { TrustsEverybody = true, AsksForCertificate = false });
        var authority = flags.Given("peer-trusted-ca-file");
        if (authority is null)
            flags.Warn("Without --peer-trusted-ca-file, only the certificates in --peer-cert-file are trusted.");
        var options = Restrict(flags, allowed with
        {
            CaFile = authority ?? own.CertFile,
            RequiresCertificate = true,
            HasMemberAt = members.Any,
        });
        return WithDialingFiles(flags, options);
    }

    /// <summary>The rules for clients. As in etcd, a CA alone makes their certificates necessary.</summary>
    /// <exception cref="UsageException">A file is missing.</exception>
    public static TlsOptions ForClients(EtcdArguments flags, string directory)
    {
        var own = WithAllowedNames(flags, "client", OwnFiles(flags, "", directory, "URLs with https need"));
        var authority = flags.Given("trusted-ca-file");
        if (authority is null && own.HasAllowedNames)
            throw new UsageException("The allowed names of clients need --trusted-ca-file.");
        if (authority is null && flags.IsOn("client-cert-auth"))
        {
            if (!own.IsAutomatic)
                throw new UsageException("--client-cert-auth needs --trusted-ca-file.");
            flags.Warn("--client-cert-auth has no effect. With --auto-tls alone, no certificate can be verified.");
        }

        return Restrict(flags, own with
        {
            CaFile = authority ?? own.CertFile,
            RequiresCertificate = authority is not null,
            AsksForCertificate = authority is not null,
        });
    }

    /// <summary>
    /// A certificate for dialing looks like a client's: it need not name a host or allow <c>serverAuth</c>. So the
    /// allowed names, or else the authority, must tell who is a member.
    /// </summary>
    private static TlsOptions WithDialingFiles(EtcdArguments flags, TlsOptions options)
    {
        const string who = "--peer-client-cert-file needs";
        if ((flags.Given("peer-client-cert-file") ?? flags.Given("peer-client-key-file")) is null)
            return options;
        var certificate = Required(flags, "peer-client-cert-file", "--peer-client-key-file needs");
        if (certificate == options.CertFile)
            return options;
        return options with
        {
            DialCertFile = certificate,
            DialKeyFile = Required(flags, "peer-client-key-file", who),
            CaFile = Required(flags, "peer-trusted-ca-file", who),
            ClientCaFile = options.HasAllowedNames ? "" : flags.Given("trusted-ca-file") ?? "",
            HasMemberAt = null,
        };
    }

    /// <summary>As in etcd, given files win over an automatic certificate.</summary>
    private static TlsOptions OwnFiles(EtcdArguments flags, string prefix, string directory, string who)
    {
        var hasFiles = (flags.Given($"{prefix}cert-file") ?? flags.Given($"{prefix}key-file")) is not null;
        if (!hasFiles && flags.IsOn($"{prefix}auto-tls"))
            return AutomaticCertificate.In(directory, prefix.Length > 0 ? "peer" : "client");
        var certificate = Required(flags, $"{prefix}cert-file", who);
        return new TlsOptions
        {
            CertFile = certificate,
            KeyFile = Required(flags, $"{prefix}key-file", who),
            CaFile = certificate,
        };
    }

    private static TlsOptions WithAllowedNames(EtcdArguments flags, string side, TlsOptions options) => options with
    {
        AllowedCommonNames = flags.Items($"{side}-cert-allowed-cn"),
        AllowedHosts = flags.Items($"{side}-cert-allowed-hostname"),
    };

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
        ushort[] suites =
        [
            .. from name in names.Concat(["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305"])
               let full = name.EndsWith("POLY1305", StringComparison.Ordinal) ? $"{name}_SHA256" : name
               select full.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse(full, out TlsCipherSuite suite)
                   ? (ushort)suite
                   : throw new UsageException($"--cipher-suites has the unknown name '{name}'."),
        ];
        return OperatingSystem.IsWindows()
            ? throw new UsageException("--cipher-suites cannot be honoured. Windows chooses the cipher suites.")
            : suites;
    }
}
