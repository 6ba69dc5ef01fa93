using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Reflection;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Hosting.Nodes;

/// <summary>
/// The settings that <c>raftkv serve</c> and a server in a user's host share, with their checks and their mapping to
/// the options of the library. Each public property is a setting.
/// </summary>
[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)]
internal abstract class ServerSettings
{
    /// <summary>The highest id of a founder. Nodes that join later need higher ids.</summary>
    private const int MaxId = 1_000_000_000;

    private int? _maxHistoryMegabytes;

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

    [Description("CA of the clients' certificates (PEM). An address for other machines needs it, or AllowPlaintext.")]
    public string ClientCaFile { get; set; } = "";

    [Description("Listen for other machines without client certificates, with or without TLS. Then only users' "
        + "passwords protect the data.")]
    public bool AllowPlaintext { get; set; }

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
    public int MaxHistoryMegabytes
    {
        get => _maxHistoryMegabytes ?? 64;
        set => _maxHistoryMegabytes = value;
    }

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

    /// <summary>The problems of single values or, if there are none, those of their combination.</summary>
    public IReadOnlyList<SettingProblem> Problems()
    {
        SettingProblem[] ofValues = [.. GetType().GetProperties().SelectMany(ProblemsOf)];
        return ofValues.Length > 0 ? ofValues : [.. Conflicts()];
    }

    /// <summary>The files for TLS; <see langword="null"/> if nothing is encrypted.</summary>
    public TlsOptions? Tls() => CaFile.Length == 0
        ? null
        : new TlsOptions { CaFile = CaFile, CertFile = CertFile, KeyFile = KeyFile, ClientCaFile = ClientCaFile };

    /// <summary>The members that found the cluster.</summary>
    public Configuration Founders() => new(Members.Select(
        member => new Member(new NodeId(int.Parse(member.Key)), member.Value, MemberRole.Voter)));

    /// <summary>Checks the attributes of one setting.</summary>
    protected virtual IEnumerable<SettingProblem> ProblemsOf(PropertyInfo setting) =>
        from rule in setting.GetCustomAttributes<ValidationAttribute>()
        where !rule.IsValid(setting.GetValue(this))
        select new SettingProblem(setting.Name, rule switch
        {
            RangeAttribute range => $"must be between {range.Minimum} and {range.Maximum}.",
            RequiredAttribute => "is required.",
            _ => "is invalid.",
        });

    /// <summary>Checks the settings together. Each has passed its own check before.</summary>
    protected virtual IEnumerable<SettingProblem> Conflicts()
    {
        if (HeartbeatIntervalMs * 2L > ElectionTimeoutMs)
            yield return new(
                nameof(HeartbeatIntervalMs),
                $"must be at most half of ElectionTimeoutMs ({ElectionTimeoutMs}), but is {HeartbeatIntervalMs}.");
        if (LeaseReads && !CheckQuorum)
            yield return new(nameof(LeaseReads), "needs CheckQuorum.");
        if (ValueMemoryMegabytes > 0 && MaxStoreMegabytes == 0)
            yield return new(nameof(ValueMemoryMegabytes), "needs MaxStoreMegabytes: how large the store may be.");
        if (ListenAddress.Length > 0 && ListenIp() is null
            && AddressProblem(ListenAddress, ParseListenAddress) is { } unusable)
            yield return new(nameof(ListenAddress), unusable);
        foreach (var (id, address) in Members)
        {
            if (IdProblem(id) is { } wrong)
                yield return new(nameof(Members), wrong);
            if (AddressProblem(address, HostPort.ParseRemote) is { } problem)
                yield return new(nameof(Members), $"member {id}: {problem}");
        }

        (string Name, string File)[] tls = [
            (nameof(CaFile), CaFile), (nameof(CertFile), CertFile), (nameof(KeyFile), KeyFile),
            (nameof(ClientCaFile), ClientCaFile),
        ];
        if (tls[..3].Any(option => option.File.Length == 0))
        {
            foreach (var (name, _) in tls.Where(option => option.File.Length > 0))
                yield return new(name, "is not enough for TLS. Give CaFile, CertFile and KeyFile.");
        }

        if (!Members.ContainsKey($"{Id}"))
            yield return new(nameof(Id), $"{Id} is not among Members ({string.Join(", ", Members.Keys)}).");
        if (Members.Values.Distinct().Count() != Members.Count)
            yield return new(nameof(Members), "two members have the same address.");
    }

    /// <summary>Why a key of <see cref="Members"/> is no id; <see langword="null"/> if it is one.</summary>
    protected virtual string? IdProblem(string key) =>
        int.TryParse(key, out var id) && id is >= 1 and <= MaxId && key == $"{id}"
            ? null
            : $"'{key}' is not an id from 1 to {MaxId}.";

    /// <summary>Reads a <see cref="ListenAddress"/> that has a port.</summary>
    /// <exception cref="FormatException">The server cannot use it.</exception>
    protected virtual HostPort ParseListenAddress(string address) => HostPort.ParseRemote(address);

    /// <summary>Refuses the settings that can raise an alarm. Call it if the server has no etcd API.</summary>
    /// <param name="api">What the user must add to get that API.</param>
    protected IEnumerable<SettingProblem> AlarmsWithout(string api)
    {
        if (MaxHistoryMegabytes == 0)
            yield return new(nameof(MaxHistoryMegabytes), $"may be 0 only with {api}, which can disarm alarms.");
        if (CompareStatesSeconds > 0)
            yield return new(nameof(CompareStatesSeconds), $"needs {api}, which can disarm alarms.");
    }

    /// <summary>
    /// Converts the settings to those of the library. The store has no quota unless one is set, and its values stay in
    /// memory.
    /// </summary>
    /// <param name="joins"><see langword="true"/> for a new node that waits to be added.</param>
    protected KvServerOptions ToLibraryOptions(bool joins) => new()
    {
        ClusterId = ClusterId,
        Address = Members[$"{Id}"],
        ListenAddress = ListenAddress.Length > 0 ? ListensAt() : null,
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
        Storage = new StorageOptions { SegmentBytes = SegmentBytes },
        Rpc = ConnectionOptions(),
        KeyValue = StoreOptions(),
    };

    /// <summary>Why the node must not listen at an address; <see langword="null"/> if it may.</summary>
    protected string? OpenPortProblem(string address) =>
        OpenPort.Problem(address, HostPort.Parse(address).IsLoopback, ClientCaFile.Length > 0, AllowPlaintext);

    /// <summary>The host and port on which the node listens for other nodes and for Clerks.</summary>
    protected string ListensAt()
    {
        var address = Members[$"{Id}"];
        return ListenIp() is { } ip ? $"{new IPEndPoint(ip, HostPort.Parse(address).Port)}"
            : ListenAddress.Length > 0 ? ListenAddress : address;
    }

    private static string? AddressProblem(string address, Func<string, HostPort> parse)
    {
        try
        {
            parse(address);
            return null;
        }
        catch (FormatException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>A long election timeout says that the network is slow.</summary>
    private RpcOptions ConnectionOptions()
    {
        var defaults = new RpcOptions();
        var elections = 2 * TimeSpan.FromMilliseconds(ElectionTimeoutMs);
        var stall = Math.Clamp(elections.Ticks, defaults.StallTimeout.Ticks, defaults.IdleTimeout.Ticks);
        return defaults with { StallTimeout = new TimeSpan(stall) };
    }

    private KvOptions StoreOptions()
    {
        var store = new KvOptions
        {
            Store = Store,
            KeepHistoryFor = TimeSpan.FromSeconds(KeepHistorySeconds),
            KeepRevisions = KeepRevisions,
            CompareStatesEvery = TimeSpan.FromSeconds(CompareStatesSeconds),
            Limits = new KvLimits
            {
                MaxKeyBytes = MaxKeyBytes,
                MaxValueBytes = MaxValueBytes,
                MaxStoreBytes = (long)MaxStoreMegabytes << 20,
                MaxSessions = MaxSessions,
                SessionTimeout = TimeSpan.FromSeconds(SessionTimeoutSeconds),
            },
        };
        // Without a limit of its own, a history shares a part of the heap with the other stores of its process.
        return _maxHistoryMegabytes is { } megabytes ? store with { MaxHistoryBytes = (long)megabytes << 20 } : store;
    }

    /// <summary>
    /// <see cref="ListenAddress"/> if it has no port. The parser alone would drop the port of <c>[::1]:7001</c>, and
    /// take <c>7001</c> for an address.
    /// </summary>
    private IPAddress? ListenIp() =>
        !ListenAddress.Contains("]:", StringComparison.Ordinal) && ListenAddress.AsSpan().ContainsAny('.', ':')
        && IPAddress.TryParse(ListenAddress, out var ip) ? ip : null;
}
