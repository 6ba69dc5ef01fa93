using System.Globalization;
using System.Net;
using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Node.Startup;

/// <summary>etcd's flags, translated into the options of <c>serve</c> and what those cannot say.</summary>
internal sealed class EtcdSettings
{
    private const int DefaultQuotaMegabytes = 2048;

    private readonly EtcdArguments _flags;

    /// <summary>Translates the flags. It looks at the data directory, and changes nothing.</summary>
    /// <exception cref="UsageException">The flags are invalid, or the directory is etcd's.</exception>
    public EtcdSettings(EtcdArguments flags, HostComparer? hosts = null)
    {
        _flags = flags;
        var directory = flags.Given("data-dir") ?? $"{flags["name"]}.etcd";
        EtcdDirectory.RequireNoDataOfEtcd(directory);
        var hasData = DataPaths.HasSegments(flags.Given("wal-dir") ?? DataPaths.Read(directory).Log);
        ClientListeners =
            [.. ListenUrls.Read(flags, "listen-client-urls").Union(ListenUrls.Read(flags, "listen-client-http-urls"))];
        var peers = ListenUrls.ReadIp(flags, "listen-peer-urls");
        if (ClientListeners.Count == 0 || peers.Length == 0)
            throw flags.Invalid(peers.Length == 0 ? "listen-peer-urls" : "listen-client-urls", "needs a URL");
        PeerListeners = [.. peers.Select(each => each.EndPoint)];
        var metrics = ListenUrls.Read(flags, "listen-metrics-urls");
        MetricsListeners = [.. metrics.Where(each => !each.UsesTls).Select(each => each.EndPoint).OfType<IPEndPoint>()];
        LateMetricsListeners = [.. metrics.Where(each => each.UsesTls || each.EndPoint is not IPEndPoint)];

        var (cluster, isNew) = ReadCluster(hasData, hosts ?? new HostComparer(CancellationToken.None));
        var lacksAddress = flags.Given("initial-advertise-peer-urls") is null;
        var usesTls = hasData && lacksAddress ? peers[0].UsesTls : cluster.Url.UsesTls;
        if (peers.Any(listener => listener.UsesTls != usesTls))
            throw flags.Invalid("listen-peer-urls", "must have the scheme of --initial-advertise-peer-urls");
        var profile = new MemberProfile(cluster.Name, usesTls) { ClientUrls = AdvertisedUrls() };
        Plan = new MemberPlan(profile, cluster.Founders, isNew)
        {
            LacksAddress = lacksAddress,
            AdvertisedAddress = cluster.AdvertisedAddress,
        };
        IsAddressCertain = !lacksAddress && (cluster.AdvertisedAddress is null || !hasData);
        PeerTls = usesTls ? EtcdTls.ForPeers(flags, directory, Plan.Addresses) : null;
        var servesTls = ClientListeners.Concat(metrics).Any(listener => listener.UsesTls);
        ClientTls = servesTls ? EtcdTls.ForClients(flags, directory) : null;
        if (PeerTls is not null)
            PeerTls = PeerTls with { ClientRules = ClientTls };
        if (flags.Items("initial-advertise-peer-urls").Length > 1)
            flags.Warn($"A member has one peer URL. The others reach this one at {cluster.Url}.");
        Options = Translate(cluster, directory);
        var idle = TimeSpan.FromSeconds(Math.Min(flags.Number("auth-token-ttl", 0, long.MaxValue), int.MaxValue));
        var life = AuthTokenFlag.FixedLife(flags);
        (TokenTtl, TokensHaveFixedLife) = (life ?? idle, life is not null);
        PasswordCost = (int)Math.Max(flags.Number("bcrypt-cost", 0, 16), RaftKv.Etcd.PasswordHasher.LeastCost);
        ServesJson = flags.IsOn("enable-grpc-gateway");
        ProgressInterval = ReadProgressInterval();
    }

    /// <summary>The options. <see cref="Plan"/> may lead to another id.</summary>
    public NodeOptions Options { get; }

    /// <summary>How the member founds or joins its cluster.</summary>
    public MemberPlan Plan { get; }

    /// <summary>Whether the member's address in the <see cref="Options"/> counts, whatever its data says.</summary>
    public bool IsAddressCertain { get; }

    public IReadOnlyList<(EndPoint EndPoint, bool UsesTls)> ClientListeners { get; }

    public IReadOnlyList<IPEndPoint> PeerListeners { get; }

    /// <summary>The metrics URLs with http. They answer while the member starts.</summary>
    public IReadOnlyList<IPEndPoint> MetricsListeners { get; }

    /// <summary>The other metrics URLs. They open with the client URLs.</summary>
    public IReadOnlyList<(EndPoint EndPoint, bool UsesTls)> LateMetricsListeners { get; }

    /// <summary>How long a token outlives its last use; zero: the default.</summary>
    public TimeSpan TokenTtl { get; }

    /// <summary>Whether <see cref="TokenTtl"/> counts from the login instead.</summary>
    public bool TokensHaveFixedLife { get; }

    public int PasswordCost { get; }

    public bool ServesJson { get; }

    /// <summary>How often idle watches get their progress; zero: the default.</summary>
    public TimeSpan ProgressInterval { get; }

    /// <summary>The files and streams that get the log.</summary>
    public IReadOnlyList<string> LogOutputs => _flags.Items("log-outputs");

    /// <summary>Whether etcd would rotate its log. It then creates the log's folder.</summary>
    public bool RotatesLog => _flags.IsOn("enable-log-rotation");

    /// <summary>TLS between members; <see langword="null"/>: none.</summary>
    public TlsOptions? PeerTls { get; }

    /// <summary>TLS at the client URLs with https; <see langword="null"/>: there are none.</summary>
    public TlsOptions? ClientTls { get; }

    /// <summary>The hosts in the advertised client URLs with TLS.</summary>
    public IReadOnlyList<string> TlsHosts =>
    [
        .. from text in Plan.Profile.ClientUrls.Split(',')
           let url = Uri.TryCreate(text, UriKind.Absolute, out var parsed) ? parsed : null
           where url?.Scheme == Uri.UriSchemeHttps
           select url.IdnHost,
    ];

    /// <summary>Whether the name in a client's certificate is its user.</summary>
    public bool CertificatesLogIn => ClientTls is { RequiresCertificate: true } && _flags.IsOn("client-cert-auth");

    /// <summary>Lines for the log, about settings that have no effect or leave the store open.</summary>
    public IEnumerable<string> Remarks
    {
        get
        {
            foreach (var remark in _flags.Remarks)
                yield return remark;
            if (ClientTls is null && (_flags.Given("cert-file") is not null || _flags.IsOn("client-cert-auth")))
                yield return "--cert-file and --client-cert-auth have no effect. No client URL begins with https.";
            if (PeerTls is { TrustsEverybody: true })
                yield return "--peer-auto-tls encrypts, but proves no identity. Everybody who reaches "
                    + $"{PeerListeners[0]} can read and change everything.";
            if (PeerTls is not null)
                yield break;
            if (_flags.Given("peer-cert-file") is not null || _flags.IsOn("peer-client-cert-auth"))
                yield return "--peer-cert-file and --peer-client-cert-auth have no effect. The peer URLs use http.";
            if (PeerListeners.FirstOrDefault(each => !IPAddress.IsLoopback(each.Address)) is { } open)
                yield return $"The peer URLs use http. Everybody who reaches {open} can read and change everything.";
        }
    }

    /// <summary>Makes the directory of the log and the automatic certificates, if the flags ask for them.</summary>
    /// <exception cref="UsageException">A directory cannot be used, or is not this member's.</exception>
    public void CreateFiles()
    {
        try
        {
            if (_flags.Given("wal-dir") is { } log)
                DataPaths.Assign(Options.DataDirectory, log);
            DataPaths.Open(Options.DataDirectory);
        }
        catch (IOException problem)
        {
            throw new UsageException(problem.Message);
        }

        if (ClientTls is { IsAutomatic: true })
            AutomaticCertificate.Create(ClientTls, TlsHosts);
        if (PeerTls is { IsAutomatic: true })
            AutomaticCertificate.Create(PeerTls, hosts: []);
    }

    /// <summary>Applies the quota to the byte. The options have it in whole MiB.</summary>
    public KvServerOptions WithExactQuota(KvServerOptions server)
    {
        var quota = _flags.Number("quota-backend-bytes", long.MinValue, long.MaxValue);
        var limits = server.KeyValue.Limits;
        return quota > 0 && quota < limits.MaxStoreBytes
            ? server with { KeyValue = server.KeyValue with { Limits = limits with { MaxStoreBytes = quota } } }
            : server;
    }

    private string AdvertisedUrls()
    {
        const string flag = "advertise-client-urls";
        if (!_flags.AreFromFile && _flags.Given("listen-client-urls") is not null && _flags.Given(flag) is null)
            throw new UsageException($"--listen-client-urls needs --{flag}, as in etcd.");
        var urls = _flags.Items(flag)
            .Select(url => ListenUrls.IsUnix(url) ? url : $"{EtcdUrl.Parse(url, flag, isForListening: true)}")
            .Order(StringComparer.Ordinal);
        return string.Join(',', urls) is { Length: <= 1024 } all
            ? all
            : throw _flags.Invalid(flag, "may have 1024 characters");
    }

    private (InitialCluster Cluster, bool IsNew) ReadCluster(bool hasData, HostComparer hosts)
    {
        var isNew = _flags["initial-cluster-state"] switch
        {
            "new" => true,
            "existing" => false,
            _ => throw _flags.Invalid("initial-cluster-state", "must be new or existing"),
        };
        try
        {
            return (Parse(_flags.Given("initial-cluster")), isNew);
        }
        catch (UsageException) when (hasData)
        {
            // The first members no longer matter, and may contradict a new name or address.
            return (Parse(null), false);
        }

        InitialCluster Parse(string? members) => InitialCluster.Parse(
            _flags["name"], members, _flags.Given("initial-advertise-peer-urls"), _flags["initial-cluster-token"],
            IsSameHost);

        // A restart must not depend on the name server. The stored members show which of the two hosts counts.
        bool IsSameHost(string listed, string advertised) => hasData || hosts.AreSame(listed, advertised);
    }

    /// <summary>The <c>RAFTKV_</c> variables set the options for which etcd has no flag.</summary>
    private NodeOptions Translate(InitialCluster cluster, string directory)
    {
        var election = _flags.Number("election-timeout", 10, 50_000);
        var heartbeat = _flags.Number("heartbeat-interval", 1, election / 5);
        var quota = _flags.Number("quota-backend-bytes", long.MinValue, 1L << 50);
        var snapshots = _flags.Number("snapshot-count", 0, long.MaxValue);
        var (seconds, revisions) = Retention();
        // The listeners replace these addresses, but the options need some with ports.
        var peer = PeerListeners[0];
        var client = ClientListeners.Select(each => each.EndPoint).OfType<IPEndPoint>()
            .FirstOrDefault(each => each.Port > 0) ?? new IPEndPoint(IPAddress.Loopback, 2379);
        Dictionary<string, object> values = new()
        {
            [nameof(NodeOptions.Id)] = cluster.Self.Value,
            [$"{nameof(NodeOptions.Members)}:{cluster.Self.Value}"] = cluster.Address,
            [nameof(NodeOptions.DataDirectory)] = directory,
            [nameof(NodeOptions.ListenAddress)] = peer.Port > 0 ? peer : peer.Address,
            [nameof(NodeOptions.EtcdAddress)] = client.Address,
            [nameof(NodeOptions.EtcdPort)] = client.Port,
            [nameof(NodeOptions.CaFile)] = "",
            [nameof(NodeOptions.CertFile)] = "",
            [nameof(NodeOptions.KeyFile)] = "",
            // Each URL says whether it has TLS.
            [nameof(NodeOptions.AllowPlaintext)] = true,
            // A term above 0 must prove that a majority has started.
            [nameof(NodeOptions.PreVote)] = true,
            [nameof(NodeOptions.ElectionTimeoutMs)] = election,
            [nameof(NodeOptions.HeartbeatIntervalMs)] = heartbeat,
            [nameof(NodeOptions.SnapshotEveryEntries)] = snapshots == 0 ? 10_000 : Math.Min(snapshots, int.MaxValue),
            [nameof(NodeOptions.MaxStoreMegabytes)] = quota > 0 ? ((quota - 1) >> 20) + 1 : 0,
            [nameof(NodeOptions.MaxHistoryMegabytes)] = 0,
            [nameof(NodeOptions.KeepHistorySeconds)] = seconds,
            [nameof(NodeOptions.KeepRevisions)] = revisions,
            [nameof(NodeOptions.CompareStatesSeconds)] =
                Math.Max(Seconds("corrupt-check-time"), Seconds("experimental-corrupt-check-time")),
            [nameof(NodeOptions.EtcdMaxRequestBytes)] = _flags.Limit("max-request-bytes", KvLimits.HighestEtcdBytes),
            [nameof(NodeOptions.EtcdMaxTransactionOperations)] =
                _flags.Limit("max-txn-ops", KvLimits.HighestTransactionOperations),
            [nameof(NodeOptions.LogLevel)] = _flags["log-level"].ToLowerInvariant() switch
            {
                "debug" => "Debug",
                "info" => "Information",
                "warn" or "warning" => "Warning",
                "error" => "Error",
                "dpanic" or "panic" or "fatal" => "Critical",
                _ => throw _flags.Invalid("log-level", "must be debug, info, warn, error, panic or fatal"),
            },
        };
        if (ReadLogFormat() is { } format)
            values[nameof(NodeOptions.LogFormat)] = format;
        var options = NodeOptionsLoader.Load(null, values.ToDictionary(
            each => each.Key, each => Convert.ToString(each.Value, CultureInfo.InvariantCulture)));
        if (quota == 0)
            options.MaxStoreMegabytes = DefaultQuotaMegabytes;
        return options;
    }

    private LogFormat? ReadLogFormat()
    {
        switch (_flags.Given("log-format"))
        {
            case null:
                return null;
            case "json":
                return LogFormat.Json;
            case "console":
                return LogFormat.Text;
            default:
                _flags.Warn("--log-format has no effect. It must be json or console.");
                return null;
        }
    }

    private int Seconds(string flag) => GoValues.Seconds(_flags[flag]) is >= 0 and <= int.MaxValue and { } time
        ? (int)Math.Ceiling(time)
        : throw _flags.Invalid(flag, "must be a duration such as 30m");

    /// <summary>As in etcd, the interval is at least 100 ms.</summary>
    private TimeSpan ReadProgressInterval()
    {
        const string flag = "watch-progress-notify-interval";
        var seconds = GoValues.Seconds(_flags.Given(flag) ?? _flags[$"experimental-{flag}"]) ?? 0;
        return seconds > 0 ? TimeSpan.FromSeconds(Math.Clamp(seconds, 0.1, TimeSpan.SecondsPerDay)) : TimeSpan.Zero;
    }

    private (int Seconds, int Revisions) Retention()
    {
        const string flag = "auto-compaction-retention";
        var isCount = int.TryParse(_flags[flag], NumberStyles.None, CultureInfo.InvariantCulture, out var count);
        var seconds = isCount ? count * 3600.0 : GoValues.Seconds(_flags[flag]);
        if (_flags["auto-compaction-mode"] == "revision" && !isCount && seconds >= 0)
        {
            // etcd takes the nanoseconds for a number of revisions, which no store reaches.
            _flags.Warn($"--{flag} has no effect. The mode revision needs a number, not a duration.");
            return (0, 0);
        }

        return _flags["auto-compaction-mode"] switch
        {
            "revision" => isCount ? (0, count) : throw _flags.Invalid(flag, "must be a number of revisions"),
            "periodic" => seconds is >= 0 and <= int.MaxValue and { } time
                ? ((int)Math.Ceiling(time), 0)
                : throw _flags.Invalid(flag, "must be a number of hours, or a duration such as 30m"),
            _ => throw _flags.Invalid("auto-compaction-mode", "must be periodic or revision"),
        };
    }
}
