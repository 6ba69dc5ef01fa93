using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using RaftKv.Etcd.Calls;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Http;

/// <summary>
/// Serves a few small pages by HTTP. Kestrel runs without a host, so it adds no configuration, signal handlers or log
/// lines. Its limits are low, so that clients cannot exhaust the node.
/// </summary>
internal sealed class HttpPages : IDisposable
{
    private readonly KestrelServer _server;

    private HttpPages(KestrelServer server) => _server = server;

    /// <summary>Starts the HTTP server.</summary>
    /// <param name="endPoint">The address to listen on.</param>
    /// <param name="pages">The pages by path. Each gets the query of the URL.</param>
    /// <param name="log">Receives the errors of pages.</param>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static async Task<HttpPages> StartAsync(
        IPEndPoint endPoint, IReadOnlyDictionary<string, Func<string, Task<Page>>> pages, ILogger log)
    {
        var options = new KestrelServerOptions
        {
            AddServerHeader = false,
            ApplicationServices = new ServiceCollection().BuildServiceProvider(),
        };
        options.Listen(endPoint, listen => listen.Protocols = HttpProtocols.Http1);
        var limits = options.Limits;
        limits.KeepAliveTimeout = TimeSpan.FromSeconds(30);
        limits.RequestHeadersTimeout = TimeSpan.FromSeconds(5);
        limits.MaxRequestLineSize = 1024;
        limits.MaxRequestHeadersTotalSize = 8 * 1024;
        limits.MaxRequestHeaderCount = 32;
        limits.MaxRequestBufferSize = 16 * 1024;
        limits.MaxRequestBodySize = 0;
        var connections = new SpareConnections();
        var transport = new AdmittingTransport(connection => connections.Add(connection, Room(connection)));
        var server = new KestrelServer(Options.Create(options), transport, NullLoggerFactory.Instance);
        try
        {
            await server.StartAsync(new Application(pages, connections, log), CancellationToken.None);
            return new HttpPages(server);
        }
        catch (Exception failure) when (failure is IOException or System.Net.Sockets.SocketException)
        {
            server.Dispose();
            throw new IOException(
                $"Cannot listen at {endPoint} for HTTP: {failure.GetBaseException().Message}. "
                + "Give another --http-port, or with etcd's flags other --listen-metrics-urls.",
                failure);
        }
    }

    /// <summary>Stops at once. Open requests are aborted.</summary>
    public void Dispose() => _server.Dispose();

    /// <summary>While file handles are scarce, each new connection replaces another one.</summary>
    private static int Room(ConnectionContext connection) =>
        connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket
        && FileHandles.Of(socket) > FileHandles.HighestForConnections ? 1 : SpareConnections.Most;

    private sealed class Application(
        IReadOnlyDictionary<string, Func<string, Task<Page>>> pages, SpareConnections connections, ILogger log)
        : IHttpApplication<HttpContext>
    {
        public HttpContext CreateContext(IFeatureCollection contextFeatures)
        {
            var context = new DefaultHttpContext(contextFeatures);
            connections.Use(context.Connection.Id, isBusy: true);
            return context;
        }

        public async Task ProcessRequestAsync(HttpContext context)
        {
            var page = await AnswerAsync(context.Request);
            var body = Encoding.UTF8.GetBytes(page.Text);
            context.Response.StatusCode = page.Status;
            context.Response.ContentType = page.ContentType;
            context.Response.ContentLength = body.Length;
            context.Response.Headers.CacheControl = "no-store";
            if (!HttpMethods.IsHead(context.Request.Method))
                await context.Response.Body.WriteAsync(body, context.RequestAborted);
        }

        public void DisposeContext(HttpContext context, Exception? exception) =>
            connections.Use(context.Connection.Id, isBusy: false);

        private async Task<Page> AnswerAsync(HttpRequest request)
        {
            if (!pages.TryGetValue(request.Path.Value ?? "", out var page))
                return new Page(Page.PlainText, $"Pages: {string.Join(' ', pages.Keys)}\n", 404);
            if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
                return new Page(Page.PlainText, "Use GET or HEAD.\n", 405);
            try
            {
                return await page(request.QueryString.Value ?? "");
            }
            catch (Exception failure)
            {
                // A failed page must be logged and must not stop the node.
                HttpLog.PageFailed(log, request.Path, failure);
                return new Page(Page.PlainText, $"{failure.Message}\n", 500);
            }
        }
    }
}
