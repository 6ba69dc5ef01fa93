using System.CommandLine;
using System.Net;
using RaftKv.Client;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>cluster</c>: runs a cluster of node processes on this machine, for trials and development.</summary>
internal static class ClusterCommand
{
    public static Command Create(ClientOptions options)
    {
        var nodes = NumberOption.CreateOptional(
            "--nodes", "Number of nodes. Default: 3, or the existing cluster's size.", 1, ClusterDirectory.MaxNodes);
        nodes.Aliases.Add("-n");
        var endpointsFile = new Option<string?>("--endpoints-file", "-f")
        {
            Description = "Write the nodes' addresses to this file, for the clients' --endpoints-file.",
            HelpName = "FILE",
        };
        var data = new Option<string>("--data")
        {
            Description = "Directory of the cluster's data, and of each node's further options: DIR/nodeN/node.json.",
            HelpName = "DIR",
            DefaultValueFactory = _ => "data",
        };
        data.Validators.Add(result =>
        {
            if (result.Tokens is [var token, ..] && string.IsNullOrWhiteSpace(token.Value))
                result.AddError("--data is empty.");
        });
        var port = NumberOption.CreateOptional(
            "--port", $"Port of a new cluster's first node; the others follow. Default: {ClientOptions.FirstPort}.",
            1, IPEndPoint.MaxPort);
        var httpPort = NumberOption.CreateOptional(
            "--http-port", "Port of the first node's /metrics, /livez and /readyz; the others follow.",
            1, IPEndPoint.MaxPort);
        var tls = new Option<bool>("--tls")
        {
            Description = "Encrypt all connections, with new certificates in DIR/certs. Clients find them with --data.",
        };
        var etcdPort = NumberOption.CreateOptional(
            "--etcd-port", "Port of the first node's etcd v3 API; the others follow.", 1, IPEndPoint.MaxPort);
        var shards = NumberOption.CreateOptional(
            "--shards", "Number of shards of a new store. Default: the store has no shards.", 1, ShardMap.MaxShards);
        var command = new Command("cluster", "Start a new or existing cluster on this machine; Ctrl+C stops it.")
        {
            nodes, data, port, httpPort, etcdPort, shards, tls, endpointsFile, options.Cluster,
            CreateControl("kill", "Kill a node of a running cluster, as 'kill -9' does.", data),
            CreateControl("restart", "Start a node of a running cluster again. If it runs, kill it first.", data),
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (count, first) = (parsed.GetValue(nodes), parsed.GetValue(port));
            if (first + (count ?? ClusterDirectory.NodesByDefault) - 1 > IPEndPoint.MaxPort)
                throw new UsageException($"--port: the nodes' ports go beyond {IPEndPoint.MaxPort}.");
            var firstHttp = parsed.GetValue(httpPort);
            if (firstHttp + ClusterDirectory.MaxNodes - 1 > IPEndPoint.MaxPort)
                throw new UsageException($"--http-port: the nodes' ports may go beyond {IPEndPoint.MaxPort}.");
            var firstEtcd = parsed.GetValue(etcdPort);
            if (firstEtcd + ClusterDirectory.MaxNodes - 1 > IPEndPoint.MaxPort)
                throw new UsageException($"--etcd-port: the nodes' ports may go beyond {IPEndPoint.MaxPort}.");
            var clusterId = parsed.GetValue(options.Cluster)!;
            var output = parsed.InvocationConfiguration.Output;
            await using var screen = ClusterScreen.IsPossible(output) ? new ClusterScreen(output) : null;
            using var cluster = new LocalCluster(
                clusterId, new ClusterDirectory(clusterId, parsed.GetValue(data)!), TextWriter.Synchronized(output),
                screen)
            {
                EndpointsPath = parsed.GetValue(endpointsFile),
            };
            return await cluster.RunAsync(
                count, first, firstHttp, firstEtcd, parsed.GetValue(shards), parsed.GetValue(tls), cancellationToken)
                ? ExitCode.Good
                : ExitCode.Failed;
        });
        return command;
    }

    private static Command CreateControl(string verb, string description, Option<string> data)
    {
        var endpoint = new Argument<string>("NODE")
        {
            Description = "The node's id, its address, its etcd endpoint, or 'leader', whose id is then printed.",
        };
        var command = new Command(verb, description) { endpoint, data };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var directory = parsed.GetValue(data)!;
            var isLeader = parsed.GetValue(endpoint) == "leader";
            var node = isLeader ? await FindLeaderAsync(directory, cancellationToken) : parsed.GetValue(endpoint);
            var problem = await LauncherControl.AskAsync(directory, $"{verb} {node}", cancellationToken);
            if (problem.Length > 0)
                throw new UsageException(problem);
            if (isLeader)
                await parsed.InvocationConfiguration.Output.WriteLineAsync(node);
            return ExitCode.Good;
        });
        return command;
    }

    private static async Task<string> FindLeaderAsync(string directory, CancellationToken cancellationToken)
    {
        await using var clerk = RaftKvClient.Connect(ClusterDirectory.Find(directory));
        var members = await clerk.GetMembersAsync(cancellationToken);
        return $"{members.Leader.Value}";
    }
}
