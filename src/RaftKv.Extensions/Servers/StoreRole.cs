using RaftKv.Client;
using RaftKv.Hosting.Nodes;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>The key-value store in a host, with the program's own client.</summary>
internal class StoreRole : ServerRole
{
    private readonly IStoreApi? _api;
    private StoreNode? _store;
    private KvServerMeter? _meter;

    public StoreRole(ServerHostOptions options, KvServerOptions server, IServiceProvider services, IStoreApi? api)
        : base(options, server, services)
    {
        _api = api;
        var client = new ClerkOptions
        {
            ClusterId = server.ClusterId,
            Endpoints = [.. options.Members.Values],
            Tls = options.Tls(),
            Founding = () => Cluster.Life.Founding,
            Incarnation = () => Cluster.Life.Incarnation,
        };
        Clerk = RaftKvClient.Connect(client, Logging);
    }

    public override string Name => "the store";

    /// <summary>The program's own client. Other clusters than that of its server refuse it.</summary>
    public Clerk Clerk { get; }

    public override Task RecoverAsync(ServerRecovery recovery, NodePlatform platform) => recovery.RecoverStoreAsync();

    public override StoreNodeOptions Complete(StoreNodeOptions node, NodePlatform platform)
    {
        if (_api is null)
            return node;
        // The cluster lists the URLs in a member's profile, and asks only members without one.
        var plan = node.Plan is { Profile: var profile }
            ? node.Plan with { Profile = profile with { ClientUrls = _api.Url, UsesTls = Options.Tls() is not null } }
            : null;
        return node with { HasEtcdPort = true, Plan = plan };
    }

    public override async Task<IMemberNode> StartAsync(HostedNode host, StoreNodeOptions node, NodePlatform platform)
    {
        _store = await host.StartAsync(node, platform);
        _meter = new KvServerMeter(_store.Server, Meters, _store.Shards is { } shards ? shards.Sample : null);
        return _store;
    }

    public override Task OpenAsync(HostedNode host, NodePlatform platform) =>
        _api?.StartAsync(_store!, host.Machine.ServerTls) ?? Task.CompletedTask;

    public override async Task CloseAsync(bool hasFailed)
    {
        await Clerk.DisposeAsync().ConfigureAwait(false);
        if (_api is not null && !hasFailed)
            await _api.StopAsync().ConfigureAwait(false);
    }

    public override void DisposeClients()
    {
        Clerk.Dispose();
        _api?.Dispose();
    }

    public override void Dispose() => _meter?.Dispose();
}
