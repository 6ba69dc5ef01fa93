using System.Text.Json;
using System.Text.Json.Serialization;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Hosting;
using RaftKv.Node.Commands;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Node.Http;

/// <summary>
/// The node's status page for browsers. The page reads <c>/status</c>, which this class answers, and <c>/metrics</c>.
/// </summary>
internal sealed class StatusPage(LocalMachine machine, RecentEvents events)
{
    private static readonly Lazy<Page> _page = new(() =>
    {
        using var file = new StreamReader(typeof(StatusPage).Assembly.GetManifestResourceStream("status.html")!);
        return new Page("text/html; charset=utf-8", file.ReadToEnd());
    });

    /// <summary>
    /// The node's core, health and cluster, and its address if it has shards; <see langword="null"/> until it has read
    /// its log.
    /// </summary>
    public (Raft Raft, NodeHealth Health, string ClusterId, string? ShardAddress)? Node { get; set; }

    /// <summary>The page itself. It needs nothing from other servers.</summary>
    public static Task<Page> ShowAsync() => Task.FromResult(_page.Value);

    /// <summary>The state of the cluster as JSON, as <c>client status</c> prints it, and the last events.</summary>
    public async Task<Page> DescribeAsync()
    {
        var report = Node is var (raft, health, clusterId, shardAddress)
            ? await machine.RunAsync(_ => AskNodesAsync(raft, health, clusterId, shardAddress))
            : new StatusReport();
        var rows = report.Rows().ToArray();
        var answer = new StatusAnswer(
            Node?.ClusterId,
            Node?.Raft.Id.Value,
            Columns: rows[0],
            Nodes: rows[1..],
            Node is null ? "This node is reading its log." : report.Problem(),
            report.Remarks(),
            events.All);
        return new Page(Page.Json, JsonSerializer.Serialize(answer, StatusAnswerJson.Default.StatusAnswer));
    }

    /// <summary>Asks all nodes for their status. Runs on the node's loop.</summary>
    private async Task<StatusReport> AskNodesAsync(Raft raft, NodeHealth health, string clusterId, string? shardAddress)
    {
        var report = new StatusReport();
        // A node that has joined for shards knows no members, but it has the map.
        string[] addresses =
            shardAddress is null ? [.. raft.Configuration.Members.Select(member => member.Address)] : [shardAddress];
        if (addresses.Length == 0)
            return report;
        var timeout = health.LongestWait;
        await using var clerk = new Clerk(machine.Platform, RaftKvClient.Options("", clusterId) with
        {
            Endpoints = addresses,
            AttemptTimeout = timeout,
            Rpc = new RpcOptions { ConnectTimeout = timeout },
        });
        await report.AskAsync(clerk, CancellationToken.None);
        return report;
    }
}

/// <summary>The node sends this to its status page.</summary>
internal sealed record StatusAnswer(
    string? Cluster,
    int? Node,
    string[] Columns,
    string[][] Nodes,
    string? Problem,
    IEnumerable<string> Remarks,
    IReadOnlyList<RecentEvent> Events);

/// <summary>Writes <see cref="StatusAnswer"/> as JSON.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, UseStringEnumConverter = true)]
[JsonSerializable(typeof(StatusAnswer))]
internal sealed partial class StatusAnswerJson : JsonSerializerContext;
