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

    /// <summary>A seed has only some of the ports, because each start of a web server costs CPU time.</summary>
    public static VisitedCluster OfSeed(ulong seed) => (seed % 5) switch
    {
        2 => new(HasPages: true, HasEtcd: true),
        3 => new(HasEtcd: true, HasTls: true),
        4 => new(HasPages: true, Shards: 2),
        _ => new(),
    };

    /// <summary>The flags of <c>init</c> and <c>serve</c>.</summary>
    public string NodeFlags(string id) =>
        $"--id {id} --data-directory /data/raftkv --segment-bytes 16384 --snapshot-every-entries 50 --shards {Shards} "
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
