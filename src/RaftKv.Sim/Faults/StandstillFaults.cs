using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Sets all clocks forward by almost 25 days, as if the machines had been suspended together. Later in the run, the
/// processes reach an age of 2³¹ ms, which does not fit into 32 bits.
/// </summary>
internal sealed class StandstillFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.Standstill)
{
    private static readonly TimeSpan _overflow = TimeSpan.FromMilliseconds(1L << 31);

    public override void Start()
    {
        if (configuration.ClusterFaults.StandsStill)
            Later(configuration.ElectionTimeout * 2, () => Begin(Strike));
    }

    private void Strike()
    {
        var rest = Choose.Between("until the overflow", TimeSpan.Zero, configuration.Faults.Duration / 2);
        foreach (var node in World.Nodes)
            node.Time.Skip(_overflow - rest);
        Later(rest, () => cluster.Checks.Situations.Reach(Situation.ProcessesOlderThan25Days));
    }
}
