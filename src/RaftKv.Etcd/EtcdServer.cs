using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Connections;
using RaftKv.Etcd.Metrics;
using RaftKv.Etcd.Services;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Etcd;

/// <summary>
/// Serves the etcd v3 API of a node: gRPC and JSON on one port. Every member serves every call.
/// </summary>
public sealed class EtcdServer : IDisposable
{
    private readonly WebApplication _host;
    private readonly EtcdServices _services;
    private readonly NodeLoop _loop;

    private EtcdServer(WebApplication host, EtcdServices services, NodeLoop loop) =>
        (_host, _services, _loop) = (host, services, loop);

    /// <summary>Every path that is served, after the kind of its calls.</summary>
    internal IEnumerable<string> Routes { get; private init; } = [];

    /// <inheritdoc cref="EtcdServices.Methods"/>
    internal IReadOnlyList<Method> Methods => _services.Methods;

    private PeerMetrics? Peers { get; init; }

    private IServer Http => _host.Services.GetRequiredService<IServer>();

    /// <summary>Begins to serve. Call it on the node's loop.</summary>
    /// <param name="server">The node's key-value server.</param>
    /// <param name="node">The options of that server.</param>
    /// <param name="platform">The node's platform.</param>
    /// <param name="options">The options of the API.</param>
    /// <exception cref="ArgumentException">An option is out of range, or would leave the port open to all.</exception>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static async Task<EtcdServer> StartAsync(
        KvServer server, KvServerOptions node, NodePlatform platform, EtcdOptions options)
    {
        options.Validate();
        if (options.OpenPortProblem(platform.AllowsPlaintext()) is { } open)
            throw new ArgumentException(open);
        options = options.FitTo(platform.HandlesForClients);
        var log = platform.Logging.CreateLogger("RaftKv.Etcd");
        var limits = options.Limits.AllowingFor(node.Replica.Raft.ElectionTimeout);
        var hasher = new PasswordHasher(options.PasswordCost);
        var services = new EtcdServices(server, node, platform, limits, hasher, options.Url);
        services.Removed += options.Removed;
        var probe = new HealthProbe(platform.Loop, TimeProvider.System)
        {
            Health = server.Node.Health,
            WhyStopped = () => WhyStopped(server.Replica),
        };
        var health = new HealthService(probe);
        var pages = Pages(new HealthPages(probe, () => server.Replica.Raft, options.HasEtcdFlags), options.Metrics);
        var limit = new ConnectionLimit(options, platform.HighestHandle, services.Memory, log);
        server.Node.Health.Add(NodeHealth.Ports, limit.Fault);
        // A meter cannot have an instrument twice, so only the first API of a server is measured.
        (var meter, server.Meter) = (server.Meter, null);
        if (meter is not null)
            _ = new StoreMetrics(meter, server.StateMachine, services);
        var application = new EtcdApplication(
            services, platform.Loop, health.Check, pages, options.MaxRequestBytes, log)
        {
            Connections = limit,
            ServesJson = options.ServesJson,
            Metrics = meter is null ? null : new CallMetrics(meter, [.. services.Methods, health.Check]),
        };
        var blocks = new BlockPool();
        var streams = new StreamBudget(services.Memory);
        // The timers of the platform belong to the loop, and connections run on the thread pool.
        var time = TimeProvider.System;
        var uploads = new Uploads(services.Memory, node.Rpc.StallTimeout, time);
        var host = CreateHost(options, limit, new TlsPort(log, time), serve => context =>
            new PortConnection(context, services.Memory, services.Refusals, uploads, node.Rpc.StallTimeout, time)
                .RunAsync(serve, blocks, streams));
        var etcd = new EtcdServer(host, services, platform.Loop)
        {
            Routes = application.Routes,
            Peers = meter is null ? null : new(meter, server.Replica.Raft, server.Node.Links, services, platform),
        };
        try
        {
            await etcd.Http.StartAsync(application, CancellationToken.None);
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or System.Net.Sockets.SocketException)
        {
            etcd.Dispose();
            var endPoints = options.Listeners.Concat(options.MetricsListeners).Select(each => each.EndPoint);
            throw new IOException(
                $"Cannot listen at {string.Join(" and ", endPoints)} for etcd's clients: "
                    + $"{failure.GetBaseException().Message}.",
                failure);
        }

        foreach (var (endPoint, _) in options.Listeners)
            EtcdLog.Serving(log, endPoint);

        return etcd;
    }

    /// <summary>Ends all calls with the status "unavailable", so that clients go to another member.</summary>
    public async Task StopAsync()
    {
        _loop.Post(_ => _services.Stop(), null);
        using (var patience = new CancellationTokenSource(TimeSpan.FromSeconds(1)))
            await Http.StopAsync(patience.Token);
        await _services.CloseAsync();
        Dispose();
    }

    /// <summary>Stops at once.</summary>
    public void Dispose()
    {
        ((IDisposable)_host).Dispose();
        _loop.Post(_ => Peers?.Dispose(), null);
        _loop.Post(_ => _services.Dispose(), null);
    }

    private static string? WhyStopped(IReplica replica) =>
        replica.IsStopped ? replica.Fault ?? "the replica has stopped" : null;

    private static Dictionary<string, Func<string, Task<Page>>> Pages(HealthPages health, Func<string>? metrics)
    {
        var pages = health.All;
        pages.Add("/version", _ => Task.FromResult(new Page(Page.Json, new JsonObject
        {
            ["etcdserver"] = MaintenanceService.Version,
            ["etcdcluster"] = MaintenanceService.Version[..^2] + "0",
        }.ToJsonString())));
        if (metrics is not null)
            pages.Add("/metrics", _ => Task.FromResult(new Page(Page.PrometheusText, metrics())));
        return pages;
    }

    /// <summary>
    /// Creates Kestrel. Its host is never started, so it adds no configuration, signal handlers or log lines.
    /// </summary>
    private static WebApplication CreateHost(
        EtcdOptions options, ConnectionLimit limit, TlsPort secure, Func<ConnectionDelegate, ConnectionDelegate> track)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.AllowAlternateSchemes = true;
            kestrel.RequestHeaderEncodingSelector = IgnoredAuthority.Select;
            var limits = kestrel.Limits;
            // A client keeps one connection, and each watch is a stream of it, which may be idle for ever.
            limits.Http2.MaxStreamsPerConnection = 100_000;
            limits.Http2.InitialStreamWindowSize = AdmittingTransport.ReadAheadBytes;
            // Kestrel opens a window when half of it is read. An upload that waits for memory must not prevent that.
            limits.Http2.InitialConnectionWindowSize =
                Math.Max(limits.Http2.InitialConnectionWindowSize, 5 * AdmittingTransport.ReadAheadBytes / 2);
            limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);
            limits.MaxRequestBodySize = null;
            limits.MinRequestBodyDataRate = null;
            limits.MinResponseDataRate = null;
            foreach (var (endPoint, usesTls) in options.Listeners)
                kestrel.Listen(endPoint, listen => Configure(listen, usesTls).Use(track));
            foreach (var (endPoint, usesTls) in options.MetricsListeners)
            {
                kestrel.Listen(endPoint, listen =>
                {
                    MetricsListener.Mark(listen);
                    Configure(listen, usesTls).Use(track);
                });
            }
        });
        builder.Services.RemoveAll<IConnectionListenerFactory>();
        builder.Services.AddSingleton<IConnectionListenerFactory>(
            new AdmittingTransport(limit.Admit, options.SocketMode));
        return builder.Build();

        ListenOptions Configure(ListenOptions listen, bool usesTls)
        {
            listen.Protocols = HttpProtocols.Http1AndHttp2;
            if (usesTls && options.Tls is { } tls)
                secure.AddTo(listen, tls);
            else
                listen.RecognizeHttp2();
            return listen;
        }
    }
}
