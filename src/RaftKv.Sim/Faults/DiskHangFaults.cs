using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes the disk of one server hang for a while: no operation fails, and none completes. Half of the time it is the
/// leader's disk.
/// </summary>
internal sealed class DiskHangFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.Faults.DiskHangEvery, Lanes.DiskHangs)
{
    // In election time-outs.
    private const int LongHang = 24;

    // A server that is further behind has not recovered from its own hang. It may receive one entry per round trip.
    private const int LagMost = 10;

    private long _hangsUntil;

    protected override void Strike()
    {
        var length = configuration.ElectionTimeout * (configuration.ClusterFaults.OnlyDisksHang
            ? LongHang
            : 1 + Choose.Choose("length of the hang", 10));
        var victim = cluster.Hosts[Choose.Choose("victim", cluster.Hosts.Count)];
        if (Choose.Choose("leader", 2) == 1 && cluster.Leader(Choose) is { } leader)
            victim = leader.Host;
        // One at a time: with two, there may be no majority.
        if (World.Scheduler.NowTicks < _hangsUntil)
            return;
        // Nothing is committed until the server that hung before has caught up: it is needed for the majority.
        if (configuration.ClusterFaults.OnlyDisksHang && Commits.Min() < Commit() - LagMost)
            return;
        _hangsUntil = World.Scheduler.NowTicks + length.Ticks;
        victim.DiskFaults.HangsUntilTicks = _hangsUntil;
        World.Scheduler.Record(
            null, TraceKind.Fault, victim.Index, length.Ticks,
            $"{victim}: its disk hangs for {Seconds.Duration(length)}");
    }

    private IEnumerable<long> Commits => Enumerable.Range(0, cluster.Hosts.Count)
        .Select(host => cluster.ServerOn(host)?.Replica.Raft.CommitIndex.Value ?? 0);

    private long Commit() => Commits.Max();
}
