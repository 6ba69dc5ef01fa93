using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Net;
using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Etcd;
using RaftKv.Hosting.Nodes;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Node.Startup;

/// <summary>
/// All options of a node: those that a host has, too, and its ports, shards and logs. The file, the environment
/// (<c>RAFTKV_Name</c>) and the flags (<c>--name</c>) use the same names. See <see cref="NodeOptionsLoader"/>.
/// </summary>
internal sealed class NodeOptions : ServerSettings
{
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

    /// <summary>The end point of the HTTP pages; <see langword="null"/> if they are off.</summary>
    public IPEndPoint? HttpEndPoint() =>
        HttpPort == 0 ? null : new IPEndPoint(WildcardAddress.FitToKernel(IPAddress.Parse(HttpAddress)), HttpPort);

    /// <summary>Turns TLS on.</summary>
    public void UseTls(TlsOptions tls) =>
        (CaFile, CertFile, KeyFile, ClientCaFile) = (tls.CaFile, tls.CertFile, tls.KeyFile, tls.ClientCaFile);

    /// <summary>Why the node must not listen at its addresses; <see langword="null"/> if it may.</summary>
    public string? PlaintextProblem() =>
        (OpenPortProblem(ListensAt()) ?? (Etcd() is { } etcd ? OpenPortProblem($"{etcd.EndPoint}") : null)) is { } open
            ? $"{open} The flag is --allow-plaintext true."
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

    /// <summary>Converts the options to those of the library.</summary>
    /// <param name="joins"><see langword="true"/> for a new node that waits to be added.</param>
    /// <param name="createScratchFile">Creates files for values; <see langword="null"/>: they stay in memory.</param>
    public KvServerOptions ToServerOptions(bool joins = false, Func<IScratchFile>? createScratchFile = null)
    {
        var server = ToLibraryOptions(joins);
        var limits = server.KeyValue.Limits;
        if (MaxStoreMegabytes == 0)
            limits = limits with { MaxStoreBytes = NodeMemory.DefaultQuotaBytes };
        server = server with
        {
            ListenAddress = ListensAt(),
            NodesReturn = Shards > 0,
            Rpc = server.Rpc with { MaxConnections = ConnectionCapacity.OfProcess.ForNodePort(this) },
            KeyValue = server.KeyValue with { Limits = limits },
        };
        return NodeMemory.Fit(server, ValueMemoryMegabytes, createScratchFile);
    }

    protected override IEnumerable<SettingProblem> Conflicts()
    {
        if (ClusterName.Problem(ClusterId) is { } misnamed)
            yield return new(nameof(ClusterId), misnamed);
        foreach (var problem in base.Conflicts().Concat(EtcdPort == 0 ? AlarmsWithout(nameof(EtcdPort)) : []))
            yield return problem;
        if (Shards > 0 && EtcdPort > 0)
            yield return new(nameof(EtcdPort), "is not possible with Shards: etcd's API needs one group.");
        if (Shards > 0 && Id > ShardMap.MaxShards)
            yield return new(nameof(Id), $"must be at most {ShardMap.MaxShards} with Shards, but is {Id}.");
        if (!IPAddress.TryParse(HttpAddress, out _))
            yield return new(nameof(HttpAddress), $"must be an IP address, but is '{HttpAddress}'.");
        if (!IPAddress.TryParse(EtcdAddress, out _))
            yield return new(nameof(EtcdAddress), $"must be an IP address, but is '{EtcdAddress}'.");
    }
}
