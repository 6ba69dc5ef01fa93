using System.Globalization;
using System.Net;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rpc;

namespace RaftKv.Node.Startup;

/// <summary>etcd's flags, translated into the options of <c>serve</c> and what those cannot say.</summary>
internal sealed class EtcdSettings
{
    private const int DefaultQuotaMegabytes = 2048;

    private readonly EtcdArguments _flags;

    /// <summary>Translates the flags. It looks at the data directory, and changes nothing.</summary>
    /// <exception cref="UsageException">The flags are invalid, or the directory is etcd's.</exception>
    public EtcdSettings(EtcdArguments flags)
    {
        _flags = flags;
        var directory = flags.Given("data-dir") ?? $"{flags["name"]}.etcd";
        var hasData = HasData(directory);
        ClientListeners = [.. Listeners("listen-client-urls"), .. Listeners("listen-client-http-urls")];
        var peers = Listeners("listen-peer-urls");
        var metrics = Listeners("listen-metrics-urls");
        if (ClientListeners.Count == 0 || peers.Length == 0)
            throw flags.Invalid(peers.Length == 0 ? "listen-peer-urls" : "listen-client-urls", "needs a URL");
        if (metrics.Any(listener => listener.UsesTls))
            throw flags.Invalid("listen-metrics-urls", "must use http (the client URLs serve /metrics with TLS)");
        (PeerListeners, MetricsListeners) =
            ([.. peers.Select(each => each.EndPoint)], [.. metrics.Select(each => each.EndPoint)]);

        var (cluster, isNew) = ReadCluster(hasData);
        var lacksAddress = flags.Given("initial-advertise-peer-urls") is null;
        var usesTls = hasData && lacksAddress ? peers[0].UsesTls : cluster.Url.UsesTls;
        if (peers.Any(listener => listener.UsesTls != usesTls))
            throw flags.Invalid("listen-peer-urls", "must have the scheme of --initial-advertise-peer-urls");
        var profile = new MemberProfile(cluster.Name, usesTls) { ClientUrls = AdvertisedUrls() };
        Plan = new MemberPlan(profile, cluster.Founders, isNew) { LacksAddress = lacksAddress };
        PeerTls = usesTls ? EtcdTls.ForPeers(flags, Plan.Addresses) : null;
        ClientTls = ClientListeners.Any(listener => listener.UsesTls) ? EtcdTls.ForClients(flags) : null;
        Options = Translate(cluster, directory);
    }

    /// <summary>The options. <see cref="Plan"/> may lead to another id.</summary>
    public NodeOptions Options { get; }

    /// <summary>How the member founds or joins its cluster.</summary>
    public MemberPlan Plan { get; }

    public IReadOnlyList<(IPEndPoint EndPoint, bool UsesTls)> ClientListeners { get; }

    public IReadOnlyList<IPEndPoint> PeerListeners { get; }

    public IReadOnlyList<IPEndPoint> MetricsListeners { get; }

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
    public bool CertificatesLogIn => ClientTls is not null && _flags.IsOn("client-cert-auth");

    /// <summary>Lines for the log, about settings that have no effect or leave the store open.</summary>
    public IEnumerable<string> Remarks
    {
        get
        {
            foreach (var remark in _flags.Remarks)
                yield return remark;
            if (ClientTls is null && (_flags.Given("cert-file") is not null || _flags.IsOn("client-cert-auth")))
                yield return "--cert-file and --client-cert-auth have no effect. No client URL begins with https.";
            if (PeerTls is not null)
                yield break;
            if (_flags.Given("peer-cert-file") is not null || _flags.IsOn("peer-client-cert-auth"))
                yield return "--peer-cert-file and --peer-client-cert-auth have no effect. The peer URLs use http.";
            if (PeerListeners.FirstOrDefault(each => !IPAddress.IsLoopback(each.Address)) is { } open)
                yield return $"The peer URLs use http. Everybody who reaches {open} can read and change everything.";
        }
    }

    private static bool HasData(string directory)
    {
        if (Directory.Exists(Path.Combine(directory, "member", "wal"))
            || Directory.Exists(Path.Combine(directory, "member", "snap"))
            || File.Exists(Path.Combine(directory, "snap", "db")))
            throw new UsageException(
            [
                $"{directory} has the data of etcd, which RaftKv cannot open. Nothing was changed. To move it:",
                "1. Stop the clients, and run `etcdctl snapshot save etcd.db` while etcd runs. Then stop etcd.",
                "2. On each member, move the directory away, and run `raftkv snapshot restore etcd.db` with its "
                    + "--data-dir, --name, --initial-cluster and --initial-advertise-peer-urls.",
                "3. Start `raftkv etcd` on each member.",
            ]);
        return Directory.Exists(directory) && Directory.EnumerateFiles(directory, "wal-*.log").Any();
    }

    private (IPEndPoint EndPoint, bool UsesTls)[] Listeners(string flag) =>
    [
        .. _flags.Items(flag).Select(text => EtcdUrl.Parse(text, flag))
            .Select(url => (url.ToEndPoint(flag), url.UsesTls)).Distinct(),
    ];

    private string AdvertisedUrls()
    {
        const string flag = "advertise-client-urls";
        if (_flags.Given("listen-client-urls") is not null && _flags.Given(flag) is null)
            throw new UsageException($"--listen-client-urls needs --{flag}, as in etcd.");
        var urls = _flags.Items(flag).Select(url => $"{EtcdUrl.Parse(url, flag)}").Order(StringComparer.Ordinal);
        return string.Join(',', urls) is { Length: <= 1024 } all
            ? all
            : throw _flags.Invalid(flag, "may have 1024 characters");
    }

    private (InitialCluster Cluster, bool IsNew) ReadCluster(bool hasData)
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
            _flags["name"], members, _flags["initial-advertise-peer-urls"], _flags["initial-cluster-token"]);
    }

    /// <summary>The <c>RAFTKV_</c> variables set the options for which etcd has no flag.</summary>
    private NodeOptions Translate(InitialCluster cluster, string directory)
    {
        if (_flags.Items("log-outputs").Except(["default", "stdout", "stderr", "systemd/journal"]).Any())
            throw _flags.Invalid("log-outputs", "cannot name a file (the option LogDirectory names a directory)");
        var election = _flags.Number("election-timeout", 10, 50_000);
        var heartbeat = _flags.Number("heartbeat-interval", 1, election / 5);
        var quota = _flags.Number("quota-backend-bytes", long.MinValue, 1L << 50);
        var snapshots = _flags.Number("snapshot-count", 0, long.MaxValue);
        var (seconds, revisions) = Retention();
        Dictionary<string, object> values = new()
        {
            [nameof(NodeOptions.Id)] = cluster.Self.Value,
            [$"{nameof(NodeOptions.Members)}:{cluster.Self.Value}"] = cluster.Address,
            [nameof(NodeOptions.DataDirectory)] = directory,
            [nameof(NodeOptions.ListenAddress)] = PeerListeners[0],
            [nameof(NodeOptions.EtcdAddress)] = ClientListeners[0].EndPoint.Address,
            [nameof(NodeOptions.EtcdPort)] = ClientListeners[0].EndPoint.Port,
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
            [nameof(NodeOptions.EtcdMaxRequestBytes)] =
                _flags.Number("max-request-bytes", 1, KvLimits.HighestEtcdBytes),
            [nameof(NodeOptions.EtcdMaxTransactionOperations)] = _flags.Number("max-txn-ops", 1, 3000),
            [nameof(NodeOptions.LogLevel)] = _flags["log-level"] switch
            {
                "debug" => "Debug",
                "info" => "Information",
                "warn" => "Warning",
                "error" => "Error",
                "panic" or "fatal" => "Critical",
                _ => throw _flags.Invalid("log-level", "must be debug, info, warn, error, panic or fatal"),
            },
        };
        var options = NodeOptionsLoader.Load(null, values.ToDictionary(
            each => each.Key, each => Convert.ToString(each.Value, CultureInfo.InvariantCulture)));
        if (quota == 0)
            options.MaxStoreMegabytes = DefaultQuotaMegabytes;
        return options;
    }

    private int Seconds(string flag) => GoValues.Seconds(_flags[flag]) is >= 0 and <= int.MaxValue and { } time
        ? (int)Math.Ceiling(time)
        : throw _flags.Invalid(flag, "must be a duration such as 30m");

    private (int Seconds, int Revisions) Retention()
    {
        const string flag = "auto-compaction-retention";
        var isCount = int.TryParse(_flags[flag], NumberStyles.None, CultureInfo.InvariantCulture, out var count);
        var seconds = isCount ? count * 3600.0 : GoValues.Seconds(_flags[flag]);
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
