using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Startup;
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

/// <summary>
/// The settings of a server in a host: those that <c>raftkv serve</c> has, too, and those of its start and of a class.
/// </summary>
internal sealed class ServerHostOptions : ServerSettings
{
    /// <summary>The kept history needs room for two segments of the log.</summary>
    private const int LeastHistorySegments = 2;

    /// <summary>The parts of the log's limit for uncommitted entries, and for those that outlast a snapshot.</summary>
    private const int UncommittedPart = 4, TrailingPart = 8;

    /// <summary>The settings that a state machine has no use for.</summary>
    private static readonly string[] _ofStore =
    [
        nameof(Store), nameof(MaxKeyBytes), nameof(MaxValueBytes), nameof(MaxStoreMegabytes),
        nameof(MaxHistoryMegabytes), nameof(KeepHistorySeconds), nameof(KeepRevisions), nameof(CompareStatesSeconds),
        nameof(ValueMemoryMegabytes), nameof(MaxSessions), nameof(SessionTimeoutSeconds),
    ];

    public ServerStart Start { get; set; }

    /// <summary>Whether <see cref="ServerStart.Auto"/> founds a cluster only when all members have answered.</summary>
    public bool WaitForAllMembers { get; set; } = true;

    /// <summary>See <see cref="PermissionSettings"/>; <see langword="null"/>: every client may do everything.</summary>
    public IConfigurationSection? Permissions { get; set; }

    /// <summary>The most MiB of memory for the log of each group; 0: all logs share a part of the heap.</summary>
    public int MaxLogMegabytes { get; set; }

    /// <summary>The most MiB of old segments and snapshots in the folder of the history; 0: none are kept.</summary>
    public int KeepHistoryMegabytes { get; set; }

    /// <summary>Whether snapshots and comparisons use a second instance, so that calls do not wait for them.</summary>
    public bool KeepShadow { get; set; }

    /// <inheritdoc cref="ReplicaOptions.AcceptRefusedThroughEntry"/>
    public long AcceptRefusedThroughEntry { get; set; }

    /// <inheritdoc cref="RuntimeOptions.Accepted"/>
    public int AcceptRuntime { get; set; }

    /// <inheritdoc cref="RuntimeOptions.SnapshotsAtStop"/>
    public bool SnapshotAtStop { get; set; }

    /// <summary>All problems of the settings of a server.</summary>
    /// <param name="content">What the server replicates.</param>
    /// <param name="isSet">Whether the user has given a setting.</param>
    public IReadOnlyList<SettingProblem> ProblemsWith(ServerContent content, Func<string, bool> isSet) =>
        Problems() is [_, ..] problems ? problems : [.. Misfits(content, isSet)];

    /// <summary>Converts settings without <see cref="ProblemsWith">problems</see> to those of the library.</summary>
    /// <param name="hosted">The class; <see langword="null"/> for the store or a state machine.</param>
    /// <exception cref="ArgumentException">The library or the permissions refuse a value.</exception>
    public KvServerOptions ToServerOptions(IHostedClass? hosted)
    {
        var server = ToLibraryOptions(joins: Start == ServerStart.Join);
        server = server with
        {
            Replica = server.Replica with { AcceptRefusedThroughEntry = AcceptRefusedThroughEntry },
            Storage = server.Storage with { History = History() },
            KeyValue = server.KeyValue with { Class = hosted },
            Permissions = Permissions is null ? null : PermissionSettings.Read(Permissions),
        };
        if (MaxLogMegabytes > 0)
            server = server with { Replica = WithLogLimit(server.Replica, (long)MaxLogMegabytes << 20) };
        server.Validate();
        return server;
    }

    /// <summary>The runtime of this process, and what the directory shows of its last one.</summary>
    public RuntimeOptions Runtime() => new(Environment.Version.Major)
    {
        Accepted = AcceptRuntime,
        SnapshotsAtStop = SnapshotAtStop,
        HasMarkOfRelease13 = new SegmentLinks(DataPaths.Open(DataDirectory).Log).HaveLog,
    };

    /// <summary>Hosts have always accepted any positive id and times, as far as the library does.</summary>
    protected override IEnumerable<SettingProblem> ProblemsOf(PropertyInfo setting) =>
        setting.Name is nameof(Id) or nameof(ElectionTimeoutMs) or nameof(HeartbeatIntervalMs)
        && setting.GetValue(this) is > 0
            ? []
            : base.ProblemsOf(setting);

    protected override string? IdProblem(string key) =>
        int.TryParse(key, CultureInfo.InvariantCulture, out var id) && id > 0
            ? null
            : $"'{key}' is no id; ids are numbers from 1 on.";

    /// <summary>A host may listen at port 0, which means any free port.</summary>
    protected override HostPort ParseListenAddress(string address) => HostPort.Parse(address);

    protected override IEnumerable<SettingProblem> Conflicts()
    {
        foreach (var problem in base.Conflicts())
            yield return problem;
        if (MaxLogMegabytes < 0)
            yield return new(nameof(MaxLogMegabytes), $"must not be negative, but is {MaxLogMegabytes}.");
        if (AcceptRuntime < 0)
            yield return new(nameof(AcceptRuntime), $"must be a major version of .NET, but is {AcceptRuntime}.");
        var least = (int)Math.Ceiling(LeastHistorySegments * (double)SegmentBytes / (1 << 20));
        if (KeepHistoryMegabytes != 0 && KeepHistoryMegabytes < least)
            yield return new(
                nameof(KeepHistoryMegabytes), $"must be 0, or at least {least}, but is {KeepHistoryMegabytes}.");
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

    /// <summary>The settings that do not fit what the server replicates.</summary>
    private IEnumerable<SettingProblem> Misfits(ServerContent content, Func<string, bool> isSet)
    {
        if (content.Class is null && SettingOfClasses() is { } ofClasses)
            yield return ofClasses;
        if (content.HasStore && AcceptRefusedThroughEntry != 0)
            yield return new(nameof(AcceptRefusedThroughEntry), "applies only to a state machine. Leave it out.");
        if (content is { HasStore: true, Class: null } && (AcceptRuntime != 0 || SnapshotAtStop))
            yield return new(
                SnapshotAtStop ? nameof(SnapshotAtStop) : nameof(AcceptRuntime),
                "applies only to a class or a state machine. A store starts under any runtime. Leave it out.");
        if (KeepShadow && content.Class is { Newest.Number: 0 } unversioned)
            yield return new(nameof(KeepShadow), $"needs a version. Give {unversioned.Name} [ClassVersion(1)].");
        foreach (var setting in _ofStore.Where(setting => !content.HasStore && isSet(setting)))
            yield return new(setting, "applies only to a store, and a state machine has none. Leave it out.");
        foreach (var problem in content is { HasStore: true, HasEtcdApi: false } ? AlarmsWithout("AddEtcdApi") : [])
            yield return problem;
        if (Permissions is not null && content is { HasStore: true, Class: null })
            yield return new(nameof(Permissions), "a store has users and roles instead. Leave it out.");
        else if (Permissions is not null && ClientCaFile.Length == 0)
            yield return new(
                nameof(Permissions),
                "knows clients by their certificates. Give CaFile, CertFile, KeyFile and ClientCaFile.");
        if (OpenPortProblem(ListensAt()) is { } open)
            yield return new(ListenAddress.Length > 0 ? nameof(ListenAddress) : $"{nameof(Members)}:{Id}", open);
    }

    private SettingProblem? SettingOfClasses()
    {
        const string Advice = "applies only to a replicated class. Leave it out.";
        return KeepShadow ? new(nameof(KeepShadow), Advice)
            : KeepHistoryMegabytes != 0 ? new(nameof(KeepHistoryMegabytes), Advice)
            : Start == ServerStart.AcceptReplay ? new(nameof(Start), $"{Start} {Advice}")
            : null;
    }

    private HistoryOptions? History() =>
        KeepHistoryMegabytes == 0 ? null : new(new HistoryFolder(DataDirectory), (long)KeepHistoryMegabytes << 20);
}
