using System.Net;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Commands;

namespace RaftKv.Node.Startup;

/// <summary>
/// The directories of a cluster on this machine: DIR/node1, DIR/node2 and so on. The members and their addresses are
/// chosen when the cluster is founded. After that, the nodes' own data determines them.
/// </summary>
internal sealed class ClusterDirectory(string clusterId, string directory)
{
    /// <summary>The largest cluster on one machine.</summary>
    public const int MaxNodes = 99;

    /// <summary>The default size of a new cluster.</summary>
    public const int NodesByDefault = 3;

    /// <summary>The absolute path of the directory.</summary>
    public string FullPath { get; } = Path.GetFullPath(directory);

    /// <summary>The certificates of a cluster that was started with TLS.</summary>
    public CertificateDirectory Certificates { get; } = new(Path.Combine(directory, "certs"));

    /// <summary>Reads the options for a Clerk from the nodes' node.json files.</summary>
    /// <exception cref="UsageException">No cluster was started there, or a file cannot be read.</exception>
    public static ClerkOptions Find(string directory)
    {
        var here = new ClusterDirectory("", directory);
        var nodes = Enumerable.Range(1, MaxNodes).Select(here.ConfigFile).Where(File.Exists)
            .Select(NodeOptionsLoader.FromJson).ToArray();
        var addresses = nodes.Select(node => node.Members.GetValueOrDefault($"{node.Id}")).OfType<string>().ToArray();
        if (addresses.Length == 0)
            throw new UsageException(
                $"--data {here.FullPath} has no cluster. Start one with 'cluster --data {directory}'.");
        return new ClerkOptions
        {
            ClusterId = nodes[0].ClusterId,
            Endpoints = addresses,
            Tls = nodes[0].CaFile.Length > 0 ? here.Certificates.ForClients() : null,
        };
    }

    /// <summary>Prepares the directories. Founds the cluster if it does not exist.</summary>
    /// <param name="nodes">The number of nodes; <see langword="null"/>: as many as exist, or three.</param>
    /// <param name="port">The port of the first node; <see langword="null"/>: the port it had before, or 7001.</param>
    /// <param name="httpPort">
    /// The port of the first node's HTTP pages; <see langword="null"/>: as the nodes' files say.
    /// </param>
    /// <param name="etcdPort">
    /// The port of the first node's etcd API; <see langword="null"/>: as the nodes' files say.
    /// </param>
    /// <param name="shards">The number of shards of a new store; <see langword="null"/>: none.</param>
    /// <param name="tls">Whether to make certificates and turn TLS on; otherwise as the nodes' files say.</param>
    /// <returns>The options of each member that has its directory here.</returns>
    /// <exception cref="UsageException">
    /// The directory cannot be created, or it has a cluster with another size, name or addresses.
    /// </exception>
    /// <exception cref="IOException">An address is in use, or another process uses a node's data.</exception>
    public async Task<IReadOnlyList<NodeOptions>> PrepareAsync(
        int? nodes, int? port, int? httpPort, int? etcdPort, int? shards, bool tls)
    {
        if (tls)
        {
            Certificates.Create(
                Certificates.Has(CertificateDirectory.Node) ? [] : CertsCommand.LocalHosts,
                Certificates.Has(CertificateDirectory.DefaultClient) ? [] : [CertificateDirectory.DefaultClient]);
        }

        var here = Enumerable.Range(1, MaxNodes).Where(id => Directory.Exists(NodeDirectory(id))).ToArray();
        var before = here.ToDictionary(id => id, Read);
        // A node that waits to join may have its directory here already. That does not make a cluster.
        var candidates = here.Where(id => nodes is null || id <= nodes || File.Exists(ConfigFile(id)));
        if (candidates.Any(id => Directory.Exists(DataDirectory(id))))
        {
            var present = before[here[0]].Shards;
            if (shards is not null && shards != present)
                throw new UsageException(
                    $"--shards {shards}: the store in {FullPath} has {present} shards, which cannot change. "
                    + "Leave out --shards, or give another --data.");
            return await ResumeAsync(before, nodes, port, httpPort, etcdPort, tls);
        }

        var founders = Founders(nodes ?? NodesByDefault, port ?? ClientOptions.FirstPort);
        RequireFree(founders, " Give another --port.");
        var options = Options(founders, founders, before, httpPort, etcdPort, tls, shards);
        RequireHttpFree(options);
        Write(options);
        await FoundAsync(options);
        return options;
    }

    /// <summary>The path of a node's options file.</summary>
    public string ConfigFile(int id) => Path.Combine(NodeDirectory(id), "node.json");

    /// <summary>The path of a node's directory.</summary>
    public string NodeDirectory(int id) => Path.Combine(FullPath, $"node{id}");

    private string DataDirectory(int id) => Path.Combine(NodeDirectory(id), "data");

    private static Member[] Founders(int nodes, int firstPort) =>
    [
        .. Enumerable.Range(1, nodes).Select(
            id => new Member(new NodeId(id), $"127.0.0.1:{firstPort + id - 1}", MemberRole.Voter)),
    ];

    private static void RequireFree(IReadOnlyList<Member> members, string advice)
    {
        foreach (var member in members)
            LocalAddress.RequireFree(member.Address, advice);
    }

    private static void RequireHttpFree(NodeOptions[] options)
    {
        foreach (var endPoint in options.Select(node => node.HttpEndPoint()).OfType<IPEndPoint>())
            LocalAddress.RequireFree($"{endPoint}", " Give another --http-port.");
        foreach (var etcd in options.Select(node => node.Etcd()).OfType<EtcdOptions>())
            LocalAddress.RequireFree($"{etcd.EndPoint}", " Give another --etcd-port.");
    }

    /// <summary>Reads a node's options file. Returns the defaults if there is none.</summary>
    private NodeOptions Read(int id)
    {
        var file = ConfigFile(id);
        if (!File.Exists(file))
            return new NodeOptions { ClusterId = clusterId };
        var options = NodeOptionsLoader.FromJson(file);
        return options.ClusterId == clusterId ? options : throw new UsageException(
            $"--data {FullPath} belongs to cluster '{options.ClusterId}'. "
            + $"Give --cluster-id {options.ClusterId} or another directory.");
    }

    /// <summary>Founds all nodes or none: half a cluster would never have a majority.</summary>
    private static async Task FoundAsync(NodeOptions[] options)
    {
        var founded = new List<string>();
        try
        {
            foreach (var node in options)
            {
                founded.Add(node.DataDirectory);
                await NodeHost.InitAsync(node);
            }
        }
        catch
        {
            // These directories are new and no node has run in them.
            foreach (var data in founded.Where(Directory.Exists))
                Directory.Delete(data, recursive: true);
            throw;
        }
    }

    private async Task<IReadOnlyList<NodeOptions>> ResumeAsync(
        Dictionary<int, NodeOptions> before, int? nodes, int? port, int? httpPort, int? etcdPort, bool tls)
    {
        // Holds all data directories until the files are written, so that no running node finds its files changed.
        using var stopped = new StoppedNodes();
        foreach (var (id, options) in before.Where(node => Directory.Exists(DataDirectory(node.Key))))
            await stopped.AddAsync(clusterId, id, DataDirectory(id), options.SegmentBytes);
        var members = stopped.Members().Members;
        if (nodes is { } wanted && wanted != members.Count)
            throw new UsageException(
                $"--nodes {wanted}: {FullPath} holds a cluster of {members.Count} nodes. "
                + "Leave out --nodes, or give another --data.");
        var first = members[0];
        if (port is { } asked && first.Address != Founders(first.Id.Value, asked)[^1].Address)
            throw new UsageException(
                $"--port {asked}: the cluster in {FullPath} listens at "
                + $"{string.Join(", ", members.Select(member => member.Address))}, which cannot change. "
                + "Leave out --port, or give another --data.");
        // A member that was added by hand may have its directory anywhere, and may be running.
        Member[] here = [.. members.Where(member => before.ContainsKey(member.Id.Value))];
        if (here.Length == 0)
            throw new UsageException(
                $"--data {FullPath} has only removed nodes. The members are at "
                + $"{string.Join(", ", members.Select(member => member.Address))}; start them with `serve`.");
        RequireFree(here, "");
        var resumed = Options(here, members, before, httpPort, etcdPort, tls);
        RequireHttpFree(resumed);
        Write(resumed);
        return resumed;
    }

    /// <summary>
    /// The options of the members that run here. The launcher sets some; the others come from the nodes' files.
    /// </summary>
    private NodeOptions[] Options(
        Member[] here, IReadOnlyList<Member> members, Dictionary<int, NodeOptions> before, int? httpPort,
        int? etcdPort, bool tls, int? shards = null) =>
    [
        .. here.Select(member =>
        {
            var id = member.Id.Value;
            var options = before.GetValueOrDefault(id) ?? new NodeOptions { ClusterId = clusterId };
            options.Id = id;
            options.Members = members.ToDictionary(each => $"{each.Id.Value}", each => each.Address);
            options.HttpPort = httpPort + id - 1 ?? options.HttpPort;
            options.EtcdPort = etcdPort + id - 1 ?? options.EtcdPort;
            options.Shards = shards ?? options.Shards;
            if (options is { Shards: > 0, EtcdPort: > 0 })
                throw new UsageException("--etcd-port: a store with shards has no etcd API, which needs one group.");
            if (tls)
                options.UseTls(Certificates.ForNodes);
            options.DataDirectory = DataDirectory(id);
            options.LogDirectory = Path.Combine(NodeDirectory(id), "logs");
            NodeOptionsLoader.Check(options, ConfigFile(id));
            return options;
        }),
    ];

    private void Write(NodeOptions[] options)
    {
        foreach (var node in options)
        {
            try
            {
                PrivateFiles.CreateDirectory(NodeDirectory(node.Id));
                PrivateFiles.Restrict(NodeDirectory(node.Id), name => name == Path.GetFileName(ConfigFile(node.Id)));
                var (file, json) = (ConfigFile(node.Id), NodeOptionsLoader.ToJson(node));
                // A file that says the same keeps its comments.
                if (!File.Exists(file) || NodeOptionsLoader.ToJson(NodeOptionsLoader.FromJson(file)) != json)
                    PrivateFiles.Replace(file, json);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                throw new UsageException($"--data: cannot write to {NodeDirectory(node.Id)}: {exception.Message}");
            }
        }
    }
}
