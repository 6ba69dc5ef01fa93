using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Crashes a node when it has just created, renamed or deleted a file. The nth change of a kind has an nth of the
/// first one's chance, so that rare files get nearly as many crashes as snapshots do.
/// </summary>
internal sealed class FileCrashFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.FileCrashes)
{
    private readonly Dictionary<(string Change, bool IsStarting), int> _counts = [];

    public override void Start()
    {
        if (configuration.ClusterFaults.FileChangesPerCrash == 0)
            return;
        foreach (var machine in cluster.Machines)
            Watch(machine);
        cluster.MachineAdded += Watch;
    }

    private void Watch(Machine machine) => machine.Host.DiskFaults.NameChanged = change => Aim(machine, change);

    private void Aim(Machine machine, string change)
    {
        if (IsStopped)
            return;
        var withoutNumbers = string.Concat(change.Where(letter => !char.IsAsciiDigit(letter)));
        var kind = (withoutNumbers, IsStarting: machine.Node is null);
        var count = _counts.GetValueOrDefault(kind) + 1;
        _counts[kind] = count;
        if (Choose.Choose("aim", count * configuration.ClusterFaults.FileChangesPerCrash) == 0)
            Begin(() => StrikeSoon(machine.Host, change));
    }

    /// <summary>Strikes before the disk's next operation, or within the few that make the change durable.</summary>
    private void StrikeSoon(SimNode host, string change)
    {
        var meanDelay = Swarm.Often(Choose, "at once") ? TimeSpan.Zero : configuration.Faults.FlushLatency * 2;
        Later(Choose.Exponential("delay", meanDelay), () =>
        {
            World.Scheduler.Record(null, TraceKind.Fault, host.Index, 0, $"{host} has just {change}");
            cluster.Situations.Reach(Situation.CrashAfterChangeOfFiles);
            Crash(host, isPowerLoss: Swarm.Often(Choose, "power loss"));
        });
    }

    private void Crash(SimNode host, bool isPowerLoss)
    {
        if (!host.IsRunning)
            return;
        host.Crash(isPowerLoss);
        var downtime = Choose.Exponential("downtime", configuration.ElectionTimeout / 4);
        Later(downtime, host.StartIfDown);

        // The next process sees names that are not durable yet, and may rely on them.
        if (!isPowerLoss && Swarm.Often(Choose, "power fails later"))
        {
            var uptime = Choose.Exponential("uptime", configuration.ElectionTimeout);
            Later(downtime + uptime, () => Crash(host, isPowerLoss: true));
        }
    }
}
