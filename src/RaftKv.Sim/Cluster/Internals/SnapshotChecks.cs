using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>Gives each server that starts its <see cref="SnapshotPace"/> and <see cref="KeptSnapshots"/>.</summary>
internal sealed class SnapshotChecks
{
    private readonly SimCluster _cluster;
    private readonly Dictionary<KvServer, KeptSnapshots> _kept = [];

    public SnapshotChecks(SimCluster cluster)
    {
        _cluster = cluster;
        cluster.ServerStarted += (host, server, _, _) => Watch(cluster.Machines[host], server);
        cluster.FurtherServerStarted += Watch;
    }

    /// <inheritdoc cref="KeptSnapshots.ProblemAtRest"/>
    public string? ProblemAtRest() => _cluster.Groups.SelectMany(_cluster.ServersOf)
        .Select(server => _kept.GetValueOrDefault(server)?.ProblemAtRest())
        .FirstOrDefault(problem => problem is not null);

    private void Watch(Machine machine, KvServer server)
    {
        if (_cluster.Groups.FirstOrDefault(group => group.Has(server))?.WatchOf(server) is not { } watch)
            return;
        watch.EntryApplied += new SnapshotPace(machine, server).Applied;
        _kept[server] = new KeptSnapshots(machine, server);
        watch.TurnChecked += _kept[server].TurnEnded;
    }
}
