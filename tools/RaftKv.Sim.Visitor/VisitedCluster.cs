using System.Security.Cryptography;
using RaftKv.Client;
using RaftKv.Rpc;

namespace RaftKv.Sim.Visitor;

/// <summary>The options of the three nodes of a seed, and of their clients.</summary>
/// <param name="HasPages">Whether the nodes serve the HTTP pages.</param>
/// <param name="HasEtcd">Whether they serve etcd's API.</param>
/// <param name="HasTls">Whether they use TLS, and get users.</param>
/// <param name="Shards">The number of shards; 0: none.</param>
internal sealed record VisitedCluster(bool HasPages = false, bool HasEtcd = false, bool HasTls = false, int Shards = 0)
{
    public const int PagesPort = 7001;
    public const int EtcdPort = 7002;
    public const string Root = "root";

    private const string Endpoints = "node1:7000,node2:7000,node3:7000";

    public static IReadOnlyList<string> Hosts { get; } = ["node1", "node2", "node3"];

    /// <summary>Whether the client writes so much that the nodes delete files of their logs.</summary>
    public bool HasLongLog { get; init; }

    /// <summary>The options in which the nodes differ, in the order of <see cref="Hosts"/>.</summary>
    private IReadOnlyList<string> OwnFlags { get; init; } = [];

    /// <summary>Draws the options. Each process of a seed draws the same.</summary>
    /// <remarks>In an upgrade, so must the last release's build of this program. Add new draws at the end.</remarks>
    public static VisitedCluster OfSeed(ulong seed)
    {
        // Neighbouring seeds would begin with similar numbers.
        var random = new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));
        // A seed has only some of the ports, because each start of a web server costs CPU time.
        var hasEtcd = OneIn(3);
        return new VisitedCluster(
            HasPages: OneIn(3), HasEtcd: hasEtcd, HasTls: hasEtcd && OneIn(2), Shards: !hasEtcd && OneIn(4) ? 2 : 0)
        {
            HasLongLog = !hasEtcd && OneIn(4),
            OwnFlags = [.. Hosts.Select(_ => DrawOwnFlags())],
        };

        bool OneIn(int count) => random.Next(count) == 0;

        string Any(params string[] values) => values[random.Next(values.Length)];

        string DrawOwnFlags() =>
            $"--segment-bytes {Any("4096", "16384", "65536")} --snapshot-every-entries {Any("10", "50", "200")} "
            + $"--store {Any("HashMap", "SkipList")} --heartbeat-interval-ms {Any("50", "75", "100")} "
            + $"--election-timeout-ms {Any("250", "300", "400")} --election-priority {Any("10", "10", "8")} "
            + $"--pre-vote {Any("true", "true", "false")} "
            + $"--compare-states-seconds {Any("0", "0", hasEtcd ? "2" : "0")}";
    }

    /// <summary>The flags of <c>init</c> and <c>serve</c>.</summary>
    public string NodeFlags(string id) =>
        $"--id {id} --data-directory /data/raftkv {OwnFlags[int.Parse(id) - 1]} --shards {Shards} "
        + "--member 1=node1:7000 --member 2=node2:7000 --member 3=node3:7000 "
        + (HasPages ? $"--http-address 0.0.0.0 --http-port {PagesPort} " : "")
        + (HasEtcd ? $"--etcd-address 0.0.0.0 --etcd-port {EtcdPort} " : "")
        + (HasTls
            ? $"--ca-file {Certificates.Of("ca")} --client-ca-file {Certificates.Of("client-ca")} "
                + $"--cert-file {Certificates.Of("node")} --key-file {Certificates.KeyOf("node")}"
            : "--allow-plaintext true");

    /// <summary>The flags of the commands that connect to the cluster.</summary>
    public string ClientFlags => $"--endpoints {Endpoints}" + (HasTls
        ? $" --cacert {Certificates.Of("ca")} --cert {Certificates.Of(Root)} --key {Certificates.KeyOf(Root)}"
        : "");

    /// <summary>The options of a Clerk. It waits until the faults end.</summary>
    public ClerkOptions OptionsOf(string user = Root) => RaftKvClient.Options(Endpoints) with
    {
        OperationTimeout = TimeSpan.FromMinutes(2),
        Tls = HasTls
            ? new TlsOptions
            {
                CaFile = Certificates.Of("ca"),
                CertFile = Certificates.Of(user),
                KeyFile = Certificates.KeyOf(user),
            }
            : null,
    };
}
