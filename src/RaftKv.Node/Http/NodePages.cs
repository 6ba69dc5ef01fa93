using System.Net;
using Microsoft.Extensions.Logging;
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
    private readonly StatusPage _status;
    private readonly NodeMetrics _metrics;
    private HttpPages? _http;

    private NodePages(LocalMachine machine, NodeMetrics metrics, RecentEvents events)
    {
        _health = new HealthProbe(machine.Platform.Loop, TimeProvider.System);
        (_status, _metrics) = (new StatusPage(machine, events), metrics);
    }

    /// <summary>Starts the HTTP server.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static async Task<NodePages> StartAsync(
        IPEndPoint endPoint, LocalMachine machine, NodeMetrics metrics, RecentEvents events, ILogger log)
    {
        var node = new NodePages(machine, metrics, events);
        var pages = new SortedDictionary<string, Func<string, Task<HttpPage>>>(StringComparer.Ordinal)
        {
            ["/"] = _ => StatusPage.ShowAsync(),
            ["/health"] = async query => Json(await node._health.HealthPageAsync(query)),
            ["/livez"] = async _ => Text(await node._health.LiveAsync()),
            ["/metrics"] = _ => Task.FromResult(
                new HttpPage(200, node._metrics.Write(), PrometheusText.ContentType)),
            ["/readyz"] = async query => Text(await node._health.ReadyPageAsync(query)),
            ["/status"] = _ => node._status.DescribeAsync(),
        };
        node._http = await HttpPages.StartAsync(endPoint, pages, log);
        HttpLog.Serving(log, endPoint, string.Join(' ', pages.Keys));
        return node;
    }

    /// <summary>Adds the server's status and health when the node has read its log.</summary>
    public void Show(KvServer server, string clusterId)
    {
        _status.Node = (server, clusterId);
        _health.Health = server.Node.Health;
    }

    /// <summary>Stops serving.</summary>
    public void Dispose() => _http?.Dispose();

    private static HttpPage Text(HealthReport report) => new(report.HttpStatus, report.ToText());

    private static HttpPage Json(HealthReport report) => new(report.HttpStatus, report.ToJson(), "application/json");
}
