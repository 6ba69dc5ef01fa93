using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes the disk of one server read slowly for a while. Half of the time it is the leader's disk. Each value that
/// leaves the server's memory or returns to it takes long, so the server applies and answers late.
/// </summary>
internal sealed class SlowReadFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.SlowReadsEvery, Lanes.Cluster.SlowReads)
{
    private SimNode? _victim;

    protected override void Strike()
    {
        if (_victim is not null)
            return;
        var timeout = configuration.ElectionTimeout;
        var length = Choose.Between("length", timeout, timeout * 8);
        var readTime = Choose.Between("time of a read", timeout / 100, timeout / 10);
        _victim = cluster.Hosts[Choose.Choose("victim", cluster.Hosts.Count)];
        if (Choose.Choose("leader", 2) == 1 && cluster.Leader(Choose) is { } leader)
            _victim = leader.Host;
        World.Scheduler.Record(
            null, TraceKind.Fault, _victim.Index, length.Ticks,
            $"{_victim}: each read of its disk takes {Seconds.Duration(readTime)}, for {Seconds.Duration(length)}");
        var disk = _victim.DiskFaults;
        disk.ValuesLatency = readTime;
        Later(length, () => (_victim, disk.ValuesLatency) = (null, TimeSpan.Zero));
    }
}
