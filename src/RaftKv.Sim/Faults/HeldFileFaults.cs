using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets another program hold a file of a node open for a while, as backup programs and virus scanners do on Windows.
/// Half of the time it is the oldest segment of the log, which the node deletes next.
/// </summary>
internal sealed class HeldFileFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.HeldFileEvery, Lanes.Cluster.HeldFiles)
{
    protected override void Strike()
    {
        var victim = cluster.Machines[Choose.Choose("victim", cluster.Machines.Count)];
        // A held temporary file cannot be renamed, which is an error of the disk.
        var names = configuration.Faults.DiskErrorEvery > TimeSpan.Zero ? victim.Files.Names : victim.Files.DataNames;
        if (Swarm.Often(Choose, "oldest segment"))
            names = [.. names.Where(name => SegmentHeader.TryParseName(name, out _)).Take(1)];
        if (names.Count == 0)
            return;
        var name = Swarm.Pick(Choose, "file", [.. names]);
        var file = victim.Disk.Volume.Files[Subdirectory.PrefixOf(victim.Directory) + name];
        var length = configuration.ElectionTimeout * (1 + Choose.Choose("length of the hold", 12));
        victim.Host.DiskFaults.HeldFiles.Add(file);
        World.Scheduler.Record(
            null, TraceKind.Fault, victim.Host.Index, length.Ticks,
            $"{victim.Host}: another program holds {name} open for {Seconds.Duration(length)}");
        EvenLater(length, () => victim.Host.DiskFaults.HeldFiles.Remove(file));
    }
}
