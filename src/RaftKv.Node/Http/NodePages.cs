using System.Net;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Hosting;
using RaftKv.Server;

namespace RaftKv.Node.Http;

/// <summary>
/// The HTTP pages of a node: its status for browsers, metrics for Prometheus, and health checks. They work from the
/// start, even while the node reads a long log.
/// </summary>
internal sealed class NodePages : IDisposable
{
    private readonly HealthProbe _health;
    private readonly StatusPage? _status;
    private readonly NodeMetrics _metrics;
    private HttpPages? _http;
    private Raft? _raft;

    private NodePages(LocalMachine machine, NodeMetrics metrics, StatusPage? status)
    {
        _health = new HealthProbe(machine.Platform.Loop, TimeProvider.System);
        _status = status;
        _metrics = metrics;
    }

    /// <summary>Starts the HTTP server.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static async Task<NodePages> StartAsync(
        IPEndPoint endPoint, LocalMachine machine, NodeMetrics metrics, RecentEvents events, ILogger log)
    {
        var status = new StatusPage(machine, events);
        var node = new NodePages(machine, metrics, status);
        var pages = new Dictionary<string, Func<string, Task<Page>>>
        {
            ["/"] = _ => StatusPage.ShowAsync(),
            ["/health"] = async query => Page.AsJson(await node._health.HealthPageAsync(query)),
            ["/livez"] = async _ => Page.AsText(await node._health.LiveAsync()),
            ["/readyz"] = async query => Page.AsText(await node._health.ReadyPageAsync(query)),
            ["/status"] = _ => status.DescribeAsync(),
        };
        await node.ServeAsync(endPoint, pages, log);
        return node;
    }

    /// <summary>Starts the server of a metrics URL. As in etcd, it shows neither users nor keys.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static async Task<NodePages> StartForProbesAsync(
        IPEndPoint endPoint, LocalMachine machine, NodeMetrics metrics, ILogger log)
    {
        var node = new NodePages(machine, metrics, status: null);
        await node.ServeAsync(endPoint, new HealthPages(node._health, () => node._raft, isTerse: true).All, log);
        return node;
    }

    /// <summary>Adds the server's status and health when the node has read its log.</summary>
    public void Show(Raft raft, NodeHealth health, string clusterId, string? shardAddress = null)
    {
        _raft = raft;
        _status?.Node = (raft, health, clusterId, shardAddress);
        _health.Health = health;
    }

    /// <summary>Stops serving.</summary>
    public void Dispose() => _http?.Dispose();

    private async Task ServeAsync(IPEndPoint endPoint, Dictionary<string, Func<string, Task<Page>>> given, ILogger log)
    {
        var pages = new SortedDictionary<string, Func<string, Task<Page>>>(given, StringComparer.Ordinal);
        pages.Add("/metrics", _ => Task.FromResult(new Page(Page.PrometheusText, _metrics.Write())));
        _http = await HttpPages.StartAsync(endPoint, pages, log);
        HttpLog.Serving(log, endPoint, string.Join(' ', pages.Keys));
    }
}
