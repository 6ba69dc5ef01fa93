using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Net;
using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting.Nodes;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Node.Startup;

/// <summary>
/// All options of a node. The file, the environment (<c>RAFTKV_Name</c>) and the flags (<c>--name</c>) use the same
/// names. See <see cref="NodeOptionsLoader"/>.
/// </summary>
internal sealed class NodeOptions : IValidatableObject
{
    /// <summary>The highest id of a founder. Nodes that join later need higher ids.</summary>
    private const int MaxId = 1_000_000_000;

    [Description("This node's id. Its address must be in Members.")]
    [Range(1, MaxId)]
    public int Id { get; set; }

    [Description("The cluster's name. Nodes and clients of other clusters are refused.")]
    [Required]
    public string ClusterId { get; set; } = "raftkv";

    [Description("Addresses (host:port) by id: this node's, and for `init` those of all initial members.")]
    public Dictionary<string, string> Members { get; set; } = [];

    [Description("IP address or HOST:PORT to listen at, such as 0.0.0.0. Without it: this node's address in Members.")]
    public string ListenAddress { get; set; } = "";

    [Description("Directory of the log and the snapshots. Each node needs its own.")]
    [Required]
    public string DataDirectory { get; set; } = "";

    [Description("CA of the nodes' certificates (PEM). Turns TLS on. Each such certificate makes its owner a member.")]
    public string CaFile { get; set; } = "";

    [Description("This node's certificate (PEM), valid for the host in its address.")]
    public string CertFile { get; set; } = "";

    [Description("The private key of CertFile (PEM).")]
    public string KeyFile { get; set; } = "";

    [Description("CA of the clients' certificates (PEM). Without it, clients need no certificate.")]
    public string ClientCaFile { get; set; } = "";

    [Description("Listen for other machines without TLS. Anybody there can then read and change everything.")]
    public bool AllowPlaintext { get; set; }

    [Description("Port of /metrics, /health, /livez and /readyz. 0 turns them off.")]
    [Range(0, IPEndPoint.MaxPort)]
    public int HttpPort { get; set; }

    [Description("IP address of the HTTP pages. 0.0.0.0: other machines can read them, too, without a password.")]
    [Required]
    public string HttpAddress { get; set; } = "127.0.0.1";

    [Description("Port of the etcd v3 API, gRPC and JSON. 0 turns it off.")]
    [Range(0, IPEndPoint.MaxPort)]
    public int EtcdPort { get; set; }

    [Description("IP address of the etcd v3 API. 0.0.0.0: clients on other machines can use it, too.")]
    [Required]
    public string EtcdAddress { get; set; } = "127.0.0.1";

    [Description("Maximum number of connections to the etcd v3 API. 0: as many as memory and open files allow.")]
    [Range(0, 1_000_000)]
    public int EtcdMaxConnections { get; set; }

    [Description("Longest request of the etcd v3 API in bytes.")]
    [Range(1, KvLimits.HighestEtcdBytes)]
    public int EtcdMaxRequestBytes { get; set; } = 3 * 512 * 1024;

    [Description("Maximum number of compares in a transaction of the etcd v3 API, and of operations in each branch.")]
    [Range(1, KvLimits.HighestTransactionOperations)]
    public int EtcdMaxTransactionOperations { get; set; } = 128;

    [Description("Memory in MiB for large ranges that etcd's clients read at the same time. 0: 20 % of the heap's "
        + "limit.")]
    [Range(0, 1024 * 1024 * 1024)]
    public int EtcdRangeMegabytes { get; set; }

    [Description("Number of shards of a new store, each with its own leader. The data directory stores it. "
        + "0: the store has no shards.")]
    [Range(0, ShardMap.MaxShards)]
    public int Shards { get; set; }

    [Description("Directory of log files. Without it, the node logs to the console only.")]
    public string LogDirectory { get; set; } = "";

    [Description("Log messages of this level and above.")]
    [EnumDataType(typeof(LogLevel))]
    public LogLevel LogLevel { get; set; } = LogLevel.Information;

    [Description("Format of the log, on the console and in files. Json: one object in each line.")]
    [EnumDataType(typeof(LogFormat))]
    public LogFormat LogFormat { get; set; } = LogFormat.Text;

    [Description("Size at which a new log file starts. Each day starts a new one, too.")]
    [Range(1, 1024)]
    public int LogFileMegabytes { get; set; } = 16;

    [Description("Number of log files to keep. Older ones are deleted.")]
    [Range(1, 10_000)]
    public int LogFilesKept { get; set; } = 14;

    [Description("A follower starts an election after a silence of one to two times this long, chosen at random.")]
    [Range(10, 600_000)]
    public int ElectionTimeoutMs { get; set; } = 300;

    [Description("Time between heartbeats of the leader; at most half of ElectionTimeoutMs.")]
    [Range(1, 300_000)]
    public int HeartbeatIntervalMs { get; set; } = 75;

    [Description("Ask for pre-votes before an election, so that a returning node does not depose the leader.")]
    public bool PreVote { get; set; } = true;

    [Description("A leader without a quorum steps down, and nodes that hear a leader refuse to vote.")]
    public bool CheckQuorum { get; set; } = true;

    [Description("Serve reads under a lease, which relies on clocks. Set it on all voters; needs CheckQuorum.")]
    public bool LeaseReads { get; set; }

    [Description("For LeaseReads: how much too fast or too slow a clock may run, in per cent.")]
    [Range(0, 99)]
    public int ClockDriftPercent { get; set; } = 5;

    [Description("Election priority from 0 to 10. A lower value makes this node wait longer before an election.")]
    [Range(0, RaftOptions.HighestPriority)]
    public int ElectionPriority { get; set; } = RaftOptions.HighestPriority;

    [Description("Data structure for keys. Choose SkipList if clients scan while others add and delete keys.")]
    [EnumDataType(typeof(KvStoreKind))]
    public KvStoreKind Store { get; set; } = KvStoreKind.HashMap;

    [Description("Longest key that a client can write, in bytes. The leader's setting applies. The default does not "
        + "limit etcd's clients.")]
    [Range(1, 64 * 1024)]
    public int MaxKeyBytes { get; set; } = 1024;

    [Description("Longest value that a client can write, in bytes. The leader's setting applies. The default does not "
        + "limit etcd's clients.")]
    [Range(1, 7 * 1024 * 1024)]
    public int MaxValueBytes { get; set; } = 1024 * 1024;

    [Description("Quota in MiB for keys, values and sessions; further writes are refused. The leader's setting "
        + "applies. 0: 75 % of the heap's limit.")]
    [Range(0, 1024 * 1024 * 1024)]
    public int MaxStoreMegabytes { get; set; }

    [Description("History in MiB beyond which the leader compacts. 0: as in etcd, it counts towards the quota.")]
    [Range(0, 1024 * 1024 * 1024)]
    public int MaxHistoryMegabytes { get; set; } = 64;

    [Description("The leader compacts history that is older than this. 0: age does not matter.")]
    [Range(0, int.MaxValue)]
    public int KeepHistorySeconds { get; set; }

    [Description("Every 5 minutes, the leader compacts all but this many revisions. 0: their number does not matter.")]
    [Range(0, int.MaxValue)]
    public int KeepRevisions { get; set; }

    [Description("How often the leader compares the members' data. A difference raises the alarm CORRUPT. 0: never.")]
    [Range(0, int.MaxValue)]
    public int CompareStatesSeconds { get; set; }

    [Description("Most memory in MiB for values and history; the others are on the disk. Needs MaxStoreMegabytes. "
        + "0: what the node can spare.")]
    [Range(0, 1024 * 1024 * 1024)]
    public int ValueMemoryMegabytes { get; set; }

    [Description("Maximum number of client sessions, which make retries safe. The leader's setting applies.")]
    [Range(1, 10_000_000)]
    public int MaxSessions { get; set; } = 10_000;

    [Description("Idle client sessions end after this time. The leader sets it when a session opens.")]
    [Range(1, 30 * 24 * 60 * 60)]
    public int SessionTimeoutSeconds { get; set; } = 600;

    [Description("Take a snapshot after this many commands, if the log has also grown in proportion to the store.")]
    [Range(1, int.MaxValue)]
    public int SnapshotEveryEntries { get; set; } = 10_000;

    [Description("Size of a log segment in bytes.")]
    [Range(4096, 1024 * 1024 * 1024)]
    public int SegmentBytes { get; set; } = 16 * 1024 * 1024;

    /// <inheritdoc/>
    public IEnumerable<ValidationResult> Validate(ValidationContext validationContext)
    {
        if (ClusterName.Problem(ClusterId) is { } misnamed)
            yield return Problem(nameof(ClusterId), misnamed);
        if (HeartbeatIntervalMs * 2L > ElectionTimeoutMs)
            yield return Problem(
                nameof(HeartbeatIntervalMs),
                $"must be at most half of ElectionTimeoutMs ({ElectionTimeoutMs}), but is {HeartbeatIntervalMs}.");
        if (LeaseReads && !CheckQuorum)
            yield return Problem(nameof(LeaseReads), "needs CheckQuorum.");
        if (ValueMemoryMegabytes > 0 && MaxStoreMegabytes == 0)
            yield return Problem(nameof(ValueMemoryMegabytes), "needs MaxStoreMegabytes: how large the store may be.");
        if (MaxHistoryMegabytes == 0 && EtcdPort == 0)
            yield return Problem(nameof(MaxHistoryMegabytes), "may be 0 only with EtcdPort, which can disarm alarms.");
        if (CompareStatesSeconds > 0 && EtcdPort == 0)
            yield return Problem(nameof(CompareStatesSeconds), "needs EtcdPort, which can disarm alarms.");
        if (Shards > 0 && EtcdPort > 0)
            yield return Problem(nameof(EtcdPort), "is not possible with Shards: etcd's API needs one group.");
        if (Shards > 0 && Id > ShardMap.MaxShards)
            yield return Problem(nameof(Id), $"must be at most {ShardMap.MaxShards} with Shards, but is {Id}.");
        if (!IPAddress.TryParse(HttpAddress, out _))
            yield return Problem(nameof(HttpAddress), $"must be an IP address, but is '{HttpAddress}'.");
        if (!IPAddress.TryParse(EtcdAddress, out _))
            yield return Problem(nameof(EtcdAddress), $"must be an IP address, but is '{EtcdAddress}'.");
        if (ListenAddress.Length > 0 && ListenIp() is null && AddressProblem(ListenAddress) is { } unusable)
            yield return Problem(nameof(ListenAddress), unusable);
        foreach (var (id, address) in Members)
        {
            if (!int.TryParse(id, out var number) || number is < 1 or > MaxId || id != $"{number}")
                yield return Problem(nameof(Members), $"'{id}' is not an id from 1 to {MaxId}.");
            if (AddressProblem(address) is { } problem)
                yield return Problem(nameof(Members), $"member {id}: {problem}");
        }

        (string Name, string File)[] tls = [
            (nameof(CaFile), CaFile), (nameof(CertFile), CertFile), (nameof(KeyFile), KeyFile),
            (nameof(ClientCaFile), ClientCaFile),
        ];
        if (tls[..3].Any(option => option.File.Length == 0))
        {
            foreach (var (name, _) in tls.Where(option => option.File.Length > 0))
                yield return Problem(name, "is not enough for TLS. Give CaFile, CertFile and KeyFile.");
        }

        if (!Members.ContainsKey($"{Id}"))
            yield return Problem(nameof(Id), $"{Id} is not among Members ({string.Join(", ", Members.Keys)}).");
        if (Members.Values.Distinct().Count() != Members.Count)
            yield return Problem(nameof(Members), "two members have the same address.");
    }

    /// <summary>The end point of the HTTP pages; <see langword="null"/> if they are off.</summary>
    public IPEndPoint? HttpEndPoint() =>
        HttpPort == 0 ? null : new IPEndPoint(WildcardAddress.FitToKernel(IPAddress.Parse(HttpAddress)), HttpPort);

    /// <summary>The files for TLS; <see langword="null"/> if nothing is encrypted.</summary>
    public TlsOptions? Tls() => CaFile.Length == 0
        ? null
        : new TlsOptions { CaFile = CaFile, CertFile = CertFile, KeyFile = KeyFile, ClientCaFile = ClientCaFile };

    /// <summary>Turns TLS on.</summary>
    public void UseTls(TlsOptions tls) =>
        (CaFile, CertFile, KeyFile, ClientCaFile) = (tls.CaFile, tls.CertFile, tls.KeyFile, tls.ClientCaFile);

    /// <summary>Why the node must not listen without TLS; <see langword="null"/> if it may.</summary>
    public string? PlaintextProblem()
    {
        if (CaFile.Length > 0 || AllowPlaintext || ExposedAddress() is not { } address)
            return null;
        return $"Other machines can reach {address}, and without TLS everybody there could read and change everything. "
            + "Give CaFile, CertFile and KeyFile (`certs` makes them), or set AllowPlaintext to true "
            + "(--allow-plaintext true) on a network that you trust.";
    }

    /// <summary>A warning if TLS lets in clients of other machines without a certificate.</summary>
    public string? AnonymousClientsWarning() =>
        CaFile.Length > 0 && ClientCaFile.Length == 0 && ExposedAddress() is { } address
            ? "ClientCaFile is not set, so clients need no certificate. Unless users are enabled, everybody who "
                + $"reaches {address} can read and change everything"
            : null;

    /// <summary>The options of the etcd v3 API; <see langword="null"/> if it is off.</summary>
    public EtcdOptions? Etcd()
    {
        if (EtcdPort == 0)
            return null;
        var address = WildcardAddress.FitToKernel(IPAddress.Parse(EtcdAddress));
        var isAny = address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
        var options = new EtcdOptions
        {
            EndPoint = new IPEndPoint(address, EtcdPort),
            MaxConnections = ConnectionCapacity.OfProcess.ForEtcd(this),
            AdvertisedHost = isAny ? HostPort.Parse(Members[$"{Id}"]).Host : null,
            CertificatesLogIn = ClientCaFile.Length > 0,
            MaxRequestBytes = EtcdMaxRequestBytes,
            MaxTransactionOperations = EtcdMaxTransactionOperations,
        };
        return EtcdRangeMegabytes > 0 ? options with { MaxRangeMemoryBytes = (long)EtcdRangeMegabytes << 20 } : options;
    }

    /// <summary>The members that found the cluster.</summary>
    public Configuration Founders() => new(Members.Select(
        member => new Member(new NodeId(int.Parse(member.Key)), member.Value, MemberRole.Voter)));

    /// <summary>Converts the options to those of the library.</summary>
    /// <param name="joins"><see langword="true"/> for a new node that waits to be added.</param>
    /// <param name="createScratchFile">Creates files for values; <see langword="null"/>: they stay in memory.</param>
    public KvServerOptions ToServerOptions(bool joins = false, Func<IScratchFile>? createScratchFile = null)
    {
        var server = new KvServerOptions
        {
            ClusterId = ClusterId,
            Address = Members[$"{Id}"],
            ListenAddress = ListensAt(),
            NodesReturn = Shards > 0,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions
                {
                    Id = new NodeId(Id),
                    ElectionTimeout = TimeSpan.FromMilliseconds(ElectionTimeoutMs),
                    HeartbeatInterval = TimeSpan.FromMilliseconds(HeartbeatIntervalMs),
                    PreVote = PreVote,
                    CheckQuorum = CheckQuorum,
                    LeaseReads = LeaseReads,
                    ClockDriftBound = ClockDriftPercent / 100.0,
                    ElectionPriority = ElectionPriority,
                },
                SnapshotEveryEntries = SnapshotEveryEntries,
                FirstStart = joins ? FirstStart.Joins : FirstStart.Refused,
            },
            Storage = new() { SegmentBytes = SegmentBytes },
            Rpc = ConnectionCapacity.OfProcess.ForNodePort(this),
            KeyValue = new KvOptions
            {
                Store = Store,
                MaxHistoryBytes = (long)MaxHistoryMegabytes << 20,
                KeepHistoryFor = TimeSpan.FromSeconds(KeepHistorySeconds),
                KeepRevisions = KeepRevisions,
                CompareStatesEvery = TimeSpan.FromSeconds(CompareStatesSeconds),
                Limits = new()
                {
                    MaxKeyBytes = MaxKeyBytes,
                    MaxValueBytes = MaxValueBytes,
                    MaxStoreBytes =
                        MaxStoreMegabytes > 0 ? (long)MaxStoreMegabytes << 20 : NodeMemory.DefaultQuotaBytes,
                    MaxSessions = MaxSessions,
                    SessionTimeout = TimeSpan.FromSeconds(SessionTimeoutSeconds),
                },
            },
        };
        return NodeMemory.Fit(server, ValueMemoryMegabytes, createScratchFile);
    }

    /// <summary>The host and port on which the node listens for other nodes and for Clerks.</summary>
    private string ListensAt()
    {
        var address = Members[$"{Id}"];
        return ListenIp() is { } ip ? $"{new IPEndPoint(ip, HostPort.Parse(address).Port)}"
            : ListenAddress.Length > 0 ? ListenAddress : address;
    }

    /// <summary>
    /// <see cref="ListenAddress"/> if it has no port. The parser alone would drop the port of <c>[::1]:7001</c>, and
    /// take <c>7001</c> for an address.
    /// </summary>
    private IPAddress? ListenIp() =>
        !ListenAddress.Contains("]:", StringComparison.Ordinal) && ListenAddress.AsSpan().ContainsAny('.', ':')
        && IPAddress.TryParse(ListenAddress, out var ip) ? ip : null;

    /// <summary>An address of the store that other machines can reach.</summary>
    private string? ExposedAddress()
    {
        var address = ListensAt();
        if (EtcdPort != 0 && HostPort.Parse(address).IsLoopback)
            address = $"{Etcd()!.EndPoint}";
        return HostPort.Parse(address).IsLoopback ? null : address;
    }

    private static ValidationResult Problem(string option, string message) => new(message, [option]);

    private static string? AddressProblem(string address)
    {
        try
        {
            HostPort.ParseRemote(address);
            return null;
        }
        catch (FormatException exception)
        {
            return exception.Message;
        }
    }
}
