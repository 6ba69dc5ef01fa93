using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Procedures;

/// <summary>Nodes start again: with wrong options, with other options, or with a newer release.</summary>
internal sealed class RestartProcedures(Site site)
{
    public bool Restart()
    {
        var cluster = site.Cluster;
        site.Settle();
        var node = site.Pick(cluster.Nodes);
        site.Say($"restarts {node.Address} with other options");
        var hasData = KnownCluster.ServersOf(node).Any(server => !server.Replica.Raft.IsBlank);
        Shutdown(node);
        if (hasData)
            RequireRefusal(node);
        var other = OtherOptions(node);
        node.Configure = options => cluster.Observe(options with { Server = other(options.Server) });
        var shards = cluster.Shards > 0 ? site.Choose.Choose("shards", hasData ? 5 : 1) : 0;
        node.Serve(shards, joins: false, cluster.Nodes);
        return true;
    }

    /// <summary>Upgrades all nodes, or only one. Then the next procedures meet a cluster of two releases.</summary>
    public bool Upgrade() => Upgrade(site.Reorders() ? 1 : int.MaxValue);

    /// <summary>Upgrades one node after the other, and waits until each is ready.</summary>
    public bool Upgrade(int mostNodes)
    {
        var (cluster, newest) = (site.Cluster, ProtocolVersions.Supported.Newest);
        if (site.Protocol == newest)
            return false;
        foreach (var node in site.Pick(cluster.Nodes.Where(each => each.Protocol < newest), mostNodes))
        {
            site.Say($"upgrades {node.Address} from protocol {node.Protocol}");
            site.Settle();
            // A founder keeps the controller's log when it is demoted.
            var isFounder = node.Server?.Replica.Raft.Configuration.Find(node.Member.Id) is not null;
            var hasShards = KnownCluster.ServersOf(node).Count() > 1;
            Shutdown(node);
            Site.Upgrade(node);
            // A directory from before the file `layout` lacks the number of shards.
            node.Files.Delete(LayoutFile.Name);
            Site.Assign(node, cluster);
            if (!isFounder && hasShards && site.Often("forgets the option"))
            {
                Promise.Refusal.Require(
                    node.TryServe(0, joins: false, cluster.Nodes) is ForeignStorageException,
                    $"{node.Address} starts without knowing the number of its shards");
            }

            node.Serve(isFounder && hasShards && site.Often("option") ? 0 : cluster.Shards, false, cluster.Nodes);
            site.Health.AwaitReady(node);
        }

        if (cluster.Nodes.Exists(node => node.Protocol < newest))
            return true;
        site.UpgradeAll();
        RestartLearner();
        site.Insist("the beginning of the history", () => cluster.Groups[^1].HasHistory);
        return true;
    }

    /// <summary>Gives one node after the other the next version of its class, which must then begin.</summary>
    public bool Deploy()
    {
        var (cluster, servers) = (site.Cluster, ((ClassWorkload)site.Clients).Servers);
        // The first version begins with the first command. Clients that give up sooner than a round trip send none.
        var isUsed = cluster.Nodes.Exists(node => node.Server?.StateMachine.State.Class.IsUsed == true);
        if (!isUsed && site.Configuration.Workload.OperationTimeout > TimeSpan.Zero)
            return false;
        // A version that an obstacle has delayed begins only when all members answer.
        if (!HasBegun())
            site.Troubles.HelpLearner();
        site.Insist("the beginning of the deployed version", HasBegun);
        if (!servers.DeployNext())
            return false;
        foreach (var node in site.Pick(cluster.Nodes, cluster.Nodes.Count))
        {
            site.Say($"deploys version {servers.Code.Newest.Number} of the class on {node.Address}");
            site.Settle();
            Shutdown(node);
            site.Serve(node);
        }

        RestartLearner();
        site.Insist("the beginning of the new version", HasBegun);
        return true;

        // Only clients can remove what a version waits for, and they may be paused, or rejected by a full class.
        bool IsBlocked() => cluster.Nodes.Exists(node => node.Server?.Class?.Leader.Obstacle is not null);

        bool HasBegun() => IsBlocked() || cluster.Nodes.TrueForAll(node =>
            node.Server?.StateMachine.State.Class is { IsUsed: true } hosted && hosted.Version == servers.Code.Newest);
    }

    /// <summary>As the manual says, a learner needs the new code, too.</summary>
    private void RestartLearner()
    {
        if (site.Cluster.Learner is not { } learner)
            return;
        site.Say($"restarts the learner {learner.Address}");
        site.Troubles.HelpLearner();
        site.Serve(learner, joins: true);
    }

    /// <summary>Stops a node as SIGTERM does.</summary>
    private void Shutdown(Machine node)
    {
        try
        {
            node.Post(_ => node.Node!.StopAsync());
        }
        catch (IOException failure) when (InjectedFaultException.HasCaused(failure))
        {
            // The process ends with an error.
        }

        node.Stop();
        site.Hesitate();
    }

    private void RequireRefusal(Machine node)
    {
        var (cluster, id) = (site.Cluster, new NodeId(site.NewId()));
        (string, Func<StoreNodeOptions, StoreNodeOptions>)[] mistakes =
        [
            ("the name of another cluster", old => old with { Server = old.Server with { ClusterId = "other" } }),
            ("the id of another node", old => old with
            {
                Server = old.Server with
                {
                    Replica = old.Server.Replica with { Raft = old.Server.Replica.Raft with { Id = id } },
                },
            }),
            cluster.Shards > 0
                ? ("the etcd port and shards", old => old with { HasEtcdPort = true })
                : ("shards that the store does not have", old => old with { Shards = 2 }),
        ];
        var (what, mistake) = site.Pick(mistakes);
        site.Say($"gives {node.Address} {what}");
        node.Configure = mistake;
        Promise.Refusal.Require(
            node.TryServe(0, site.Often("joins"), cluster.Nodes) is ForeignStorageException,
            $"{node.Address} starts with {what}");
    }

    private Func<KvServerOptions, KvServerOptions> OtherOptions(Machine node)
    {
        var choose = site.Choose;
        var (segment, chunk) = (Swarm.Pick(choose, "segment", 4096, 32 * 1024), Swarm.Pick(choose, "chunk", 300, 4000));
        var (entries, isOnDisk) = (Swarm.Pick(choose, "snapshot interval", 5, 1000), site.Often("values on disk"));
        return old => old with
        {
            Storage = old.Storage with { SegmentBytes = segment, SnapshotChunkBytes = chunk },
            Replica = old.Replica with { SnapshotEveryEntries = entries },
            KeyValue = old.KeyValue with
            {
                Store = 1 - old.KeyValue.Store,
                ValueMemory = isOnDisk
                    ? new ValueMemory(100, ((SimStorage)node.Host.Storage).CreateScratchFile, smallestBytes: 1)
                    : null,
            },
        };
    }
}
