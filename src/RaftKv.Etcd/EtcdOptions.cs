using System.Net;
using System.Net.Security;
using RaftKv.KeyValue;

namespace RaftKv.Etcd;

/// <summary>Options of the etcd API of a node.</summary>
public sealed record EtcdOptions
{
    /// <summary>The connections that a port always gets, however few file handles the process has.</summary>
    internal const int FewestConnections = 16;

    private readonly int? _maxConnections;

    /// <summary>Where to listen.</summary>
    public required IPEndPoint EndPoint { get; init; }

    /// <summary>
    /// The host name or IP address that clients get when they ask for the members. Default: that of
    /// <see cref="EndPoint"/>.
    /// </summary>
    public string? AdvertisedHost { get; init; }

    /// <summary>
    /// Returns the options for each TLS handshake, so that certificates can be replaced; <see langword="null"/>: no
    /// TLS.
    /// </summary>
    public Func<SslServerAuthenticationOptions>? Tls { get; init; }

    /// <summary>
    /// Whether a gRPC client without a token is the user that its certificate names. Set it only if <see cref="Tls"/>
    /// refuses every certificate that it does not trust. Default: <see langword="false"/>.
    /// </summary>
    public bool CertificatesLogIn { get; init; }

    /// <summary>
    /// Writes the page <c>/metrics</c> in Prometheus' text format; <see langword="null"/>: there is none.
    /// </summary>
    public Func<string>? Metrics { get; init; }

    /// <summary>
    /// The most connections. While all are in use, the health check fails, and a few more serve only pages and the
    /// calls of administrators. Default: as many as fit into a quarter of the memory, and at least 1,024. Either
    /// way, clients get none of the file handles that the node needs for itself.
    /// </summary>
    public int MaxConnections
    {
        get => _maxConnections ?? ConnectionsInMemory;
        init => _maxConnections = value;
    }

    /// <summary>
    /// The longest request, at most 10 MiB. Default 1.5 MiB. The store's <see cref="KvLimits"/> for keys, values and
    /// transactions apply to this API only where they differ from their defaults.
    /// </summary>
    public int MaxRequestBytes { get; init; } = 3 * 512 * 1024;

    /// <summary>
    /// The most compares of a transaction, and the most operations in each of its branches; at most 10,000. Default
    /// 128.
    /// </summary>
    public int MaxTransactionOperations { get; init; } = 128;

    /// <summary>
    /// The most memory for the responses of large ranges. A range that needs more is refused with "too many requests",
    /// unless it is the only one and the node has the room. Default: a fifth of the memory that the process may use.
    /// </summary>
    public long MaxRangeMemoryBytes { get; init; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 5;

    /// <summary>The default of <see cref="MaxConnections"/>.</summary>
    /// <remarks>A connection with a watch and a stream of renewals takes about 64 KiB.</remarks>
    internal static int ConnectionsInMemory =>
        (int)Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 / (64 * 1024), 1024, 1_000_000);

    /// <summary>All end points, each with or without <see cref="Tls"/>. Default: <see cref="EndPoint"/>.</summary>
    internal IReadOnlyList<(EndPoint EndPoint, bool UsesTls)> Listeners
    {
        get => field ?? [(EndPoint, Tls is not null)];
        init;
    }

    /// <summary>Further end points, which serve only the pages.</summary>
    internal IReadOnlyList<(EndPoint EndPoint, bool UsesTls)> MetricsListeners { get; init; } = [];

    /// <summary>The permissions of Unix sockets; <see langword="null"/>: by the umask of the process.</summary>
    internal UnixFileMode? SocketMode { get; init; }

    /// <summary>See <see cref="EtcdLimits.HasEtcdFlags"/>.</summary>
    internal bool HasEtcdFlags { get; init; }

    /// <summary>See <see cref="EtcdLimits.TokenTtl"/>; zero: its default.</summary>
    internal TimeSpan TokenTtl { get; init; }

    /// <summary>See <see cref="EtcdLimits.TokensHaveFixedLife"/>.</summary>
    internal bool TokensHaveFixedLife { get; init; }

    /// <summary>The work for the hashes of new passwords, as a cost of bcrypt.</summary>
    internal int PasswordCost { get; init; } = PasswordHasher.LeastCost;

    /// <summary>Whether the port serves calls in JSON, too.</summary>
    internal bool ServesJson { get; init; } = true;

    /// <summary>See <see cref="EtcdLimits.ProgressInterval"/>; zero: its default.</summary>
    internal TimeSpan ProgressInterval { get; init; }

    /// <summary>Called on the loop when the cluster has removed this member.</summary>
    internal Action? Removed { get; init; }

    /// <summary>The address for clients.</summary>
    internal string Url
    {
        get
        {
            var host = AdvertisedHost ?? $"{EndPoint.Address}";
            if (host.Contains(':', StringComparison.Ordinal) && !host.StartsWith('['))
                host = $"[{host}]";
            return $"{(Tls is null ? "http" : "https")}://{host}:{EndPoint.Port}";
        }
    }

    /// <summary>The options that concern the services.</summary>
    internal EtcdLimits Limits => new()
    {
        MaxRequestBytes = MaxRequestBytes,
        MaxTransactionOperations = MaxTransactionOperations,
        MaxRangeMemoryBytes = MaxRangeMemoryBytes,
        CertificatesLogIn = CertificatesLogIn,
        HasEtcdFlags = HasEtcdFlags,
        TokensHaveFixedLife = TokensHaveFixedLife,
        TokenTtl = TokenTtl > TimeSpan.Zero ? TokenTtl : EtcdLimits.Default.TokenTtl,
        ProgressInterval = ProgressInterval > TimeSpan.Zero ? ProgressInterval : EtcdLimits.Default.ProgressInterval,
    };

    /// <summary>Why the port must not open with its own <see cref="Tls"/>; <see langword="null"/> if it may.</summary>
    /// <param name="isWaived">The setting <c>AllowPlaintext</c>.</param>
    internal string? OpenPortProblem(bool isWaived) => isWaived || IPAddress.IsLoopback(EndPoint.Address)
        ? null
        : Rpc.OpenPort.Problem(
            EndPoint, isLoopback: false, checksClients: Tls?.Invoke().ClientCertificateRequired == true, isWaived,
            "Give EtcdOptions.Tls with ClientCertificateRequired");

    /// <summary>The connections of the etcd port that leave enough of these handles for the node's own port.</summary>
    internal static int ConnectionsWithin(int handles)
    {
        var forNodePort = Math.Min(handles / 4, new Rpc.RpcOptions().MaxConnections);
        return Math.Max(FewestConnections, handles - forNodePort);
    }

    /// <summary>Fixes the default of <see cref="MaxConnections"/>, for the file handles of a process.</summary>
    internal EtcdOptions FitTo(int handles) =>
        this with { MaxConnections = _maxConnections ?? Math.Min(ConnectionsInMemory, ConnectionsWithin(handles)) };

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxRequestBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRequestBytes, KvLimits.HighestEtcdBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxTransactionOperations);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxTransactionOperations, KvLimits.HighestTransactionOperations);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxRangeMemoryBytes);
    }
}
