using System.Collections.Concurrent;
using RaftKv.Client;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Extensions;

/// <summary>The key-value store in a host, with the program's own client.</summary>
internal class StoreRole : ServerRole
{
    private readonly IStoreApi? _api;
    private StoreNode? _store;
    private KvServerMeter? _meter;

    public StoreRole(ServerSetup setup, IServiceProvider services, IStoreApi? api)
        : base(setup, services)
    {
        _api = api;
        var client = new ClerkOptions
        {
            ClusterId = Server.ClusterId,
            Endpoints = [.. Options.Members.Values],
            Tls = Options.Tls(),
            IsInMember = true,
            Founding = () => Cluster.Life.Founding,
            Incarnation = () => Cluster.Life.Incarnation,
            RoundFailed = Need,
        };
        Clerk = RaftKvClient.Connect(client, Logging);
    }

    public override string Name => "the store";

    public override bool RunsUserCode => Server.KeyValue.Class is not null;

    /// <summary>The program's own client. Other clusters than that of its server refuse it.</summary>
    public Clerk Clerk { get; }

    /// <summary>The memory for values; <see langword="null"/>: they all stay in memory.</summary>
    public ValueMemory? Values { get; private set; }

    /// <summary>The prefixes of the program's configuration that come from this store.</summary>
    public ConcurrentBag<SettingsWatch> Settings { get; } = [];

    public override string? Missing => Settings.FirstOrDefault(each => !each.Loaded.IsCompleted) is { } absent
        ? $"the settings '{absent.Prefix}' are not loaded yet"
        : null;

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
        if (Options.ValueMemoryMegabytes > 0)
        {
            Values = new ValueMemory((long)Options.ValueMemoryMegabytes << 20, host.Machine.CreateScratchFile);
            var store = node.Server.KeyValue with { ValueMemory = Values };
            node = node with { Server = node.Server with { KeyValue = store } };
        }

        _store = await host.StartAsync(node, platform);
        _meter = new KvServerMeter(_store.Server, Meters, _store.Shards is { } shards ? shards.Sample : null);
        return _store;
    }

    public override Task OpenAsync(HostedNode host, NodePlatform platform) =>
        _api?.StartAsync(_store!, host.Machine.ServerTls) ?? Task.CompletedTask;

    public override async Task CloseAsync(bool hasFailed)
    {
        EndSettings();
        await Clerk.DisposeAsync().ConfigureAwait(false);
        if (_api is not null && !hasFailed)
            await _api.StopAsync().ConfigureAwait(false);
    }

    public override void DisposeClients()
    {
        EndSettings();
        Clerk.Dispose();
        _api?.Dispose();
    }

    public override void Dispose() => _meter?.Dispose();

    /// <summary>A watch would take the end of the Clerk for a failure of the store.</summary>
    private void EndSettings()
    {
        foreach (var watch in Settings)
            watch.Dispose();
    }
}
