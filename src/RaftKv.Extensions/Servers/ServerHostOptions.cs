using System.Globalization;
using Microsoft.Extensions.Configuration;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Extensions;

/// <summary>What a server does with its data directory before it serves.</summary>
internal enum ServerStart
{
    /// <summary>Continues with its data, like <c>raftkv serve</c>.</summary>
    Serve,

    /// <summary>Founds a cluster in an empty directory, like <c>raftkv init</c>, and serves.</summary>
    Init,

    /// <summary>Waits with an empty directory until a cluster adds it, like <c>raftkv serve --join</c>.</summary>
    Join,

    /// <summary>Makes a new cluster of this server alone, like <c>raftkv recover</c>, and stops.</summary>
    RecoverWithDataLoss,

    /// <summary>Serves, and accepts that its stored entries give other results than they did.</summary>
    AcceptReplay,

    /// <summary>Continues with its data. Without data, it asks the others, like <c>raftkv etcd</c>.</summary>
    Auto,
}

/// <summary>The configuration of a server in a host. Names and defaults are those of <c>raftkv serve</c>.</summary>
internal sealed class ServerHostOptions
{
    /// <summary>One segment of the log has 16 MiB.</summary>
    private const int LeastHistoryMegabytes = 32;

    /// <summary>The parts of the log's limit for uncommitted entries, and for those that outlast a snapshot.</summary>
    private const int UncommittedPart = 4, TrailingPart = 8;

    public ServerStart Start { get; set; }

    /// <summary>Whether <see cref="ServerStart.Auto"/> founds a cluster only when all members have answered.</summary>
    public bool WaitForAllMembers { get; set; }

    public int Id { get; set; }

    public string ClusterId { get; set; } = RaftKvClient.DefaultClusterId;

    public Dictionary<string, string> Members { get; } = [];

    public string? ListenAddress { get; set; }

    public string DataDirectory { get; set; } = "";

    public string CaFile { get; set; } = "";

    public string CertFile { get; set; } = "";

    public string KeyFile { get; set; } = "";

    public string ClientCaFile { get; set; } = "";

    /// <summary>See <see cref="PermissionSettings"/>; <see langword="null"/>: every client may do everything.</summary>
    public IConfigurationSection? Permissions { get; set; }

    public bool AllowPlaintext { get; set; }

    public int ElectionTimeoutMs { get; set; } = 300;

    public int HeartbeatIntervalMs { get; set; } = 75;

    public int SnapshotEveryEntries { get; set; } = 10_000;

    /// <summary>The most MiB of memory for the log of each group; 0: all logs share a part of the heap.</summary>
    public int MaxLogMegabytes { get; set; }

    /// <summary>The most MiB of old segments and snapshots in the folder of the history; 0: none are kept.</summary>
    public int KeepHistoryMegabytes { get; set; }

    /// <summary>Whether snapshots and comparisons use a second instance, so that calls do not wait for them.</summary>
    public bool KeepShadow { get; set; }

    /// <summary>Reads the options from a section.</summary>
    /// <exception cref="InvalidOperationException">An option is unknown, or has another type.</exception>
    public static ServerHostOptions Read(IConfiguration section)
    {
        if (section[nameof(Start)] is { Length: > 0 } start && EnumSetting.Parse(typeof(ServerStart), start) is null)
            throw new InvalidOperationException(
                $"Start must be one of {string.Join(", ", Enum.GetNames<ServerStart>())}, but is '{start}'.");
        RequireKnownKeys(section);
        var options = new ServerHostOptions();
        section.Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
        options.RestoreDefaults(section);
        // The binder cannot tell a missing section from an empty one, which admits no client.
        options.Permissions = section.GetChildren().FirstOrDefault(
            child => child.Key.Equals(nameof(Permissions), StringComparison.OrdinalIgnoreCase));
        return options;
    }

    /// <summary>The files for TLS; <see langword="null"/> if nothing is encrypted.</summary>
    public TlsOptions? Tls() => $"{CaFile}{CertFile}{KeyFile}{ClientCaFile}".Length == 0
        ? null
        : new TlsOptions { CaFile = CaFile, CertFile = CertFile, KeyFile = KeyFile, ClientCaFile = ClientCaFile };

    public Configuration Founders() => new(Members.Select(
        member => new Member(IdOf(member.Key), member.Value, MemberRole.Voter)));

    /// <summary>Checks the options, and converts them to those of the library.</summary>
    /// <param name="hosted">The class; <see langword="null"/> for the store or a state machine.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range; the message names it.</exception>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    public KvServerOptions ToServerOptions(IHostedClass? hosted)
    {
        if (Members.FirstOrDefault(member => string.IsNullOrWhiteSpace(member.Value)).Key is { } id)
            throw new ArgumentException($"Member {id} has no address. Give it one as host:port, or leave it out.");
        if (WaitForAllMembers && Start == ServerStart.Init)
            throw new ArgumentException("Start=Init asks no other member, so WaitForAllMembers needs Start=Auto.");
        foreach (var member in Founders().Members)
            HostPort.ParseRemote(member.Address);
        if (!Members.TryGetValue($"{Id}", out var address))
            throw new ArgumentException($"Id {Id} is not among Members ({string.Join(", ", Members.Keys)}).");
        if (DataDirectory.Length == 0)
            throw new ArgumentException("DataDirectory is not set.");
        if (MaxLogMegabytes < 0)
            throw new ArgumentException($"MaxLogMegabytes is {MaxLogMegabytes}; it must not be negative.");
        if (hosted is null && SettingOfClasses() is { } setting)
            throw new ArgumentException($"{setting} applies only to a replicated class. Leave it out.");
        if (KeepHistoryMegabytes is not (0 or >= LeastHistoryMegabytes))
            throw new ArgumentException(
                $"KeepHistoryMegabytes is {KeepHistoryMegabytes}; it must be 0, or at least {LeastHistoryMegabytes}.");
        if (KeepShadow && hosted is { Newest.Number: 0 })
            throw new ArgumentException($"KeepShadow needs a version. Give {hosted.Name} [ClassVersion(1)].");
        var permissions = Permissions is null ? null : PermissionSettings.Read(Permissions);
        if (permissions is not null && string.IsNullOrEmpty(ClientCaFile))
            throw new ArgumentException(
                "Permissions knows clients by their certificates. Give CaFile, CertFile, KeyFile and ClientCaFile.");
        Tls()?.Validate();
        if (Tls() is null && !AllowPlaintext && !HostPort.Parse(ListenAddress ?? address).IsLoopback)
            throw new ArgumentException(
                $"Other machines can reach {ListenAddress ?? address}, and without TLS everybody there could "
                + $"{(hosted is null ? "read and change everything" : "call every method")}. Give CaFile, CertFile and "
                + "KeyFile, or set AllowPlaintext on a trusted network.");
        var server = new KvServerOptions
        {
            ClusterId = ClusterId,
            Address = address,
            ListenAddress = ListenAddress,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions
                {
                    Id = new NodeId(Id),
                    ElectionTimeout = TimeSpan.FromMilliseconds(ElectionTimeoutMs),
                    HeartbeatInterval = TimeSpan.FromMilliseconds(HeartbeatIntervalMs),
                },
                SnapshotEveryEntries = SnapshotEveryEntries,
                FirstStart = Start == ServerStart.Join ? FirstStart.Joins : FirstStart.Refused,
            },
            Storage = new StorageOptions { History = History() },
            KeyValue = new KvOptions { Class = hosted },
            Permissions = permissions,
        };
        if (MaxLogMegabytes > 0)
            server = server with { Replica = WithLogLimit(server.Replica, (long)MaxLogMegabytes << 20) };
        server.Validate();
        return server;
    }

    private static void RequireKnownKeys(IConfiguration section)
    {
        string[] known = [.. typeof(ServerHostOptions).GetProperties().Select(option => option.Name).Order()];
        foreach (var setting in section.GetChildren())
        {
            if (!known.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
                throw new InvalidOperationException(
                    $"'{setting.Path}' is no setting of a server. The settings are {string.Join(", ", known)}.");
        }
    }

    private static ReplicaOptions WithLogLimit(ReplicaOptions replica, long bytes) => replica with
    {
        MaxLogBytes = bytes,
        TrailingBytes = Math.Min(replica.TrailingBytes, bytes / TrailingPart),
        Raft = replica.Raft with
        {
            MaxUncommittedBytes = Math.Min(replica.Raft.MaxUncommittedBytes, bytes / UncommittedPart),
        },
    };

    private string? SettingOfClasses() =>
        KeepShadow ? nameof(KeepShadow)
        : KeepHistoryMegabytes != 0 ? nameof(KeepHistoryMegabytes)
        : Start == ServerStart.AcceptReplay ? "Start=AcceptReplay"
        : null;

    /// <summary>A null means that an option is not set, as for a node. The binder assigns it, or else a zero.</summary>
    private void RestoreDefaults(IConfiguration section)
    {
        var defaults = new ServerHostOptions();
        foreach (var option in typeof(ServerHostOptions).GetProperties())
        {
            if (option.CanWrite && section[option.Name] is null)
                option.SetValue(this, option.GetValue(defaults));
        }
    }

    private HistoryOptions? History() =>
        KeepHistoryMegabytes == 0 ? null : new(new HistoryFolder(DataDirectory), (long)KeepHistoryMegabytes << 20);

    private static NodeId IdOf(string key) => int.TryParse(key, CultureInfo.InvariantCulture, out var id) && id > 0
        ? new NodeId(id)
        : throw new ArgumentException($"'{key}' in Members is no id; ids are numbers from 1 on.");
}
