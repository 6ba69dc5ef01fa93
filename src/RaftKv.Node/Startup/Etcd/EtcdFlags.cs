namespace RaftKv.Node.Startup;

/// <summary>The flags of etcd 3.4, 3.5 and 3.6.</summary>
internal static class EtcdFlags
{
    /// <summary>
    /// All flags. In the lists, <c>?</c> after a name marks a boolean, <c>#</c> a number, <c>~</c> a duration and
    /// <c>!</c> an obsolete flag. The default follows <c>=</c>. A name with <c>+</c> before it also exists with
    /// <c>experimental-</c>.
    /// </summary>
    public static IReadOnlyList<EtcdFlag> All { get; } =
    [
        .. Used("name=default", "This member's name."),
        .. Used("data-dir", "Directory of the data. Without it: NAME.etcd."),
        .. Used("wal-dir", "Directory of the log, for a first start. The data directory records it."),
        .. Used("config-file", "A YAML file with the settings. Then all other flags and variables are ignored."),
        .. Used("listen-client-urls=http://localhost:2379", "Where to listen for clients: http, https, unix, unixs."),
        .. Used("listen-client-http-urls", "More such URLs. All of them serve both gRPC and JSON."),
        .. Used("advertise-client-urls=http://localhost:2379", "The URLs for clients that `member list` shows."),
        .. Used("listen-peer-urls=http://localhost:2380", "Where to listen for other members."),
        .. Used("initial-advertise-peer-urls=http://localhost:2380", "Where other members reach it. One URL counts."),
        .. Used("listen-metrics-urls", "Where to serve /metrics, /health, /livez and /readyz."),
        .. Used("initial-cluster", "NAME=URL of each member, for a first start. Without it: this member alone."),
        .. Used("initial-cluster-state=new", "`new`, or `existing` after `etcdctl member add`."),
        .. Used("initial-cluster-token=etcd-cluster", "Distinguishes clusters that have the same initial members."),
        .. Used("heartbeat-interval#=100", "Milliseconds between heartbeats."),
        .. Used("election-timeout#=1000", "Milliseconds of silence before an election; at least five heartbeats."),
        .. Used("snapshot-count#=10000", "Commands between snapshots, if the log has also grown enough."),
        .. Used("quota-backend-bytes#=0", "The most bytes of keys, values and history. 0: 2 GiB."),
        .. Used("auto-compaction-mode=periodic", "`periodic` or `revision`."),
        .. Used("auto-compaction-retention=0", "History to keep: hours, a duration, or revisions. 0: all."),
        .. Used("+corrupt-check-time~=0s", "How often the leader compares the members' data. 0s: never."),
        .. Used("max-request-bytes#=1572864", "The longest request; at most 10 MiB."),
        .. Used("max-txn-ops#=128", "The most operations in a transaction; at most 10,000."),
        .. Used("+watch-progress-notify-interval~=0s", "How often idle watches get their progress. 0s: 5 seconds."),
        .. Used("auth-token-ttl#=0", "Seconds after its last use at which a token ends. 0: an hour."),
        .. Used(
            "auth-token=simple",
            "With `jwt`, a token ends `ttl=` after its login, or 5 minutes. The cluster signs it, not `priv-key`."),
        .. Used("bcrypt-cost#=10", "The work for the hash of a new password; from 10 to 16."),
        .. Used("enable-grpc-gateway?=true", "Serve calls in JSON, too."),
        .. Used("cert-file key-file", "The certificate for clients at https URLs, and its key."),
        .. Used("trusted-ca-file", "The CA of the clients. With it, each needs a certificate."),
        .. Used("client-cert-auth?=false", "The name in a client's certificate is its user."),
        .. Used("peer-cert-file peer-key-file", "The certificate for other members at https URLs, and its key."),
        .. Used("peer-trusted-ca-file", "The CA of the members. It may be that of the clients."),
        .. Used(
            "peer-client-cert-file peer-client-key-file",
            "Another certificate for dialing members, and its key. Needs a CA for peers only, or allowed names."),
        .. Used("peer-client-cert-auth?=false", "With TLS, members always show their certificates."),
        .. Used("auto-tls?=false", "Without --cert-file, make a certificate. Clients cannot verify it."),
        .. Used("peer-auto-tls?=false", "Without --peer-cert-file, make a certificate, and trust every peer."),
        .. Used(
            "client-cert-allowed-cn peer-cert-allowed-cn",
            "The common names of which a caller's certificate must have one."),
        .. Used(
            "client-cert-allowed-hostname peer-cert-allowed-hostname",
            "The hosts of which a caller's certificate must name one."),
        .. Used("cipher-suites", "The cipher suites for TLS 1.2."),
        .. Used("tls-min-version tls-max-version", "`TLS1.2` or `TLS1.3`."),
        .. Used("log-level=info", "`debug`, `info`, `warn`, `error`, `panic` or `fatal`."),
        .. Used("log-format", "`json` or `console`. Without it: `console`."),
        .. Used("log-outputs=default", "Files. `default`, `stdout`, `stderr`, `systemd/journal`: standard output."),
        .. Used("enable-log-rotation?=false", "Create the folders of those files. The node rotates them in any case."),
        .. Used("version?=false", "Print the version of etcd that this program stands for, and exit."),

        .. Logged(
            "max-snapshots# max-wals# backend-batch-interval~ backend-batch-limit# +backend-bbolt-freelist-type "
                + "+bootstrap-defrag-threshold-megabytes# +memory-mlock? +snapshot-catchup-entries# "
                + "+compaction-batch-limit# +compaction-sleep-interval~ experimental-stop-grpc-service-on-defrag? "
                + "experimental-txn-mode-write-with-shared-buffer?",
            "It tunes etcd's storage."),
        .. Logged("unsafe-no-fsync?", "Every write is flushed."),
        .. Logged(
            "pre-vote? strict-reconfig-check? initial-election-tick-advance? max-learners# experimental-max-learners#",
            "Elections and changes of members follow RaftKv's rules."),
        .. Logged(
            "grpc-keepalive-min-time~ grpc-keepalive-interval~ grpc-keepalive-timeout~ max-concurrent-streams# "
                + "raft-read-timeout~ raft-write-timeout~ socket-reuse-port? socket-reuse-address?",
            "It tunes etcd's connections."),
        .. Logged(
            "experimental-initial-corrupt-check? experimental-compact-hash-check-enabled? "
                + "+compact-hash-check-time~",
            "Each start checks the data, and `raftkv client status` compares the members."),
        .. Logged(
            "experimental-enable-lease-checkpoint? experimental-enable-lease-checkpoint-persist?",
            "The log always has the time of each lease, to within a tenth of its TTL or a second."),
        .. Logged("client-cert-file client-key-file cors", "JSON is served without a gateway or CORS headers."),
        .. Logged(
            "+peer-skip-client-san-verification?",
            "A member's certificate must name the host in its peer URL, not the address from which it dials."),
        .. Logged("self-signed-cert-validity#", "Automatic certificates are valid for 100 years."),
        .. Logged("force-new-cluster?", "The members stay as they are. If a majority is lost, run `raftkv recover`."),
        .. Logged("enable-v2? experimental-enable-v2v3", "There is no v2 API, as in etcd 3.6."),
        .. Logged(
            "cluster-active-size! cluster-remove-delay! cluster-sync-interval! config! force! max-result-buffer! "
                + "max-retry-attempts! peer-heartbeat-interval! peer-election-timeout! retry-interval! snapshot! v! "
                + "vv! test.coverprofile! test.outputdir!",
            "etcd ignores it, too."),
        .. Logged("metrics enable-pprof?", "All metrics are always served, and there are no profiles of Go."),
        .. Logged(
            "logger log-output log-package-levels debug? log-rotation-config-json "
                + "+warning-apply-duration~ +warning-unary-request-duration~",
            "RaftKv has its own log."),
        .. Logged(
            "+enable-distributed-tracing? +distributed-tracing-address +distributed-tracing-service-name "
                + "+distributed-tracing-instance-id +distributed-tracing-sampling-rate#",
            "The variables of OpenTelemetry turn traces on."),
        .. Logged(
            "feature-gates v2-deprecation +downgrade-check-time~ next-cluster-version-compatible? discovery-fallback "
                + "discovery-proxy discovery-srv-name discovery-dial-timeout~ discovery-request-timeout~ "
                + "discovery-keepalive-time~ discovery-keepalive-timeout~ discovery-insecure-transport? "
                + "discovery-insecure-skip-tls-verify? discovery-cert discovery-key discovery-cacert discovery-user "
                + "discovery-password proxy-failure-wait# proxy-refresh-interval# proxy-dial-timeout# "
                + "proxy-write-timeout# proxy-read-timeout#",
            "It belongs to a part of etcd that RaftKv lacks."),

        .. Refused(
            "discovery discovery-srv discovery-endpoints discovery-token",
            "There is no discovery. Name the members in --initial-cluster."),
        .. Refused("proxy=off", "There is no proxy, and a member in its place would serve another store."),
        .. Refused("client-crl-file peer-crl-file", "Revocation lists are not checked."),
        .. Refused("host-whitelist=*", "The header Host is not compared with a list."),
    ];

    /// <summary>Finds a flag by its name; <see langword="null"/> if etcd has none.</summary>
    public static EtcdFlag? Find(string name) => All.FirstOrDefault(flag => flag.Name == name);

    private static IEnumerable<EtcdFlag> Used(string flags, string meaning) => Read(flags, FlagUse.Used, meaning);

    private static IEnumerable<EtcdFlag> Logged(string flags, string reason) => Read(flags, FlagUse.Logged, reason);

    private static IEnumerable<EtcdFlag> Refused(string flags, string reason) => Read(flags, FlagUse.Refused, reason);

    private static IEnumerable<EtcdFlag> Read(string flags, FlagUse use, string text) =>
        from flag in flags.Split(' ')
        let parts = flag.Split('=')
        let name = parts[0].Trim('+', '?', '#', '~', '!')
        let type = parts[0][^1] switch
        {
            '?' => GoType.Bool,
            '#' => GoType.Number,
            '~' => GoType.Duration,
            '!' => GoType.Obsolete,
            _ => GoType.Text,
        }
        from spelling in flag[0] == '+' ? [name, $"experimental-{name}"] : new[] { name }
        select new EtcdFlag(spelling, type, use, parts.ElementAtOrDefault(1) ?? "", text);
}
