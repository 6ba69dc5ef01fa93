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
        var pages = new SortedDictionary<string, Func<string, Task<HttpPage>>>(StringComparer.Ordinal)
        {
            ["/"] = _ => StatusPage.ShowAsync(),
            ["/health"] = async query => Json(await node._health.HealthPageAsync(query)),
            ["/livez"] = async _ => Text(await node._health.LiveAsync()),
            ["/metrics"] = node.MetricsAsync,
            ["/readyz"] = async query => Text(await node._health.ReadyPageAsync(query)),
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
        var pages = new SortedDictionary<string, Func<string, Task<HttpPage>>>(StringComparer.Ordinal)
        {
            ["/metrics"] = node.MetricsAsync,
        };
        foreach (var (path, show) in new HealthPages(node._health, () => node._raft, isTerse: true).All)
        {
            pages[path] = async query =>
            {
                var page = await show(query);
                return new HttpPage(page.Status, page.Text, page.ContentType);
            };
        }

        await node.ServeAsync(endPoint, pages, log);
        return node;
    }

    /// <summary>Adds the server's status and health when the node has read its log.</summary>
    public void Show(KvServer server, string clusterId)
    {
        _raft = server.Replica.Raft;
        _status?.Node = (server, clusterId);
        _health.Health = server.Node.Health;
    }

    /// <summary>Stops serving.</summary>
    public void Dispose() => _http?.Dispose();

    private static HttpPage Text(HealthReport report) => new(report.HttpStatus, report.ToText());

    private static HttpPage Json(HealthReport report) => new(report.HttpStatus, report.ToJson(), "application/json");

    private Task<HttpPage> MetricsAsync(string query) =>
        Task.FromResult(new HttpPage(200, _metrics.Write(), PrometheusText.ContentType));

    private async Task ServeAsync(
        IPEndPoint endPoint, SortedDictionary<string, Func<string, Task<HttpPage>>> pages, ILogger log)
    {
        _http = await HttpPages.StartAsync(endPoint, pages, log);
        HttpLog.Serving(log, endPoint, string.Join(' ', pages.Keys));
    }
}
