using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Another store on the first nodes of a cluster, as a program may start one. It shares their logs and connections, so
/// every fault hits both. Its servers also stop and start again while their nodes go on.
/// </summary>
internal sealed class SideGroup(SimWorld world, SeedConfiguration configuration, KnownGroup group, FirstStart founding)
{
    private readonly KvServer?[] _servers = new KvServer?[founding.Configuration!.Members.Count];
    private readonly HashSet<int> _haveData = [];
    private readonly IDecisions _choose = world.Decisions.Stream(Lanes.Cluster.SideGroups[group.Id.Value]);

    public KnownGroup Group => group;

    /// <summary>The server that the last node on a host has started. It may have stopped.</summary>
    public IEnumerable<KvServer> ServersOn(int host) => _servers.ElementAtOrDefault(host) is { } server ? [server] : [];

    /// <summary>Runs the server on a node that has started. An exception reaches the node's loop.</summary>
    public async void Serve(int host, StoreNode node, NodePlatform platform)
    {
        if (host >= _servers.Length)
            return;
        _servers[host] = null;
        try
        {
            while (await ServeOnceAsync(host, node, platform))
                continue;
        }
        catch (ObjectDisposedException)
        {
            // The node was shut down in order. Its host will start it again.
        }
    }

    /// <returns>Whether the server has stopped and shall start again.</returns>
    private async Task<bool> ServeOnceAsync(int host, StoreNode node, NodePlatform platform)
    {
        KnownGroup.Watch? watch = null;
        var firstStart = _haveData.Contains(host) ? FirstStart.Refused : founding;
        var server = await KvServer.StartAsync(
            node.Server.Node, group.Id, node.Options.Replica with { FirstStart = firstStart }, node.Options.KeyValue,
            store => watch = new KnownGroup.Watch(group, node.Options.Address, store));
        if (platform.Loop.IsStopped)
            return false;
        _haveData.Add(host);
        _servers[host] = server;
        server.Replica.Failed += failure => world.Nodes[((SimLoop)platform.Loop).Index].FaultHandler!(failure);
        watch!.Started(server);
        var uptime = _choose.Between("uptime of a side group", configuration.ElectionTimeout, TimeSpan.FromSeconds(5));
        await Task.Delay(uptime, platform.Time);
        if (world.Now >= configuration.Faults.Duration || server.Replica.IsStopped)
            return false;
        await server.StopAsync();
        watch.Stopped();
        return !platform.Loop.IsStopped;
    }
}
