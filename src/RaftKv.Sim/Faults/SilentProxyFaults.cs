using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Lets the <see cref="ClientProxies"/> lose their servers. The Clerks must dial again.</summary>
internal sealed class SilentProxyFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.SilentProxyEvery, Lanes.Cluster.SilentProxies)
{
    protected override void Strike()
    {
        cluster.Proxies.LoseServers();
        World.Scheduler.Record(null, TraceKind.Fault, 0, 0, $"the Clerks' open connections go silent at a proxy");
    }
}
