using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Gives a server links with little bandwidth, or a name that resolves slowly, for a while. One server may also be far
/// from the others, which nobody repairs.
/// </summary>
internal sealed class PoorLinkFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.PoorLinkEvery, Lanes.Cluster.PoorLinks)
{
    public override void Start()
    {
        if (configuration.ClusterFaults.FarLatency > TimeSpan.Zero)
            Begin(MoveAway);
        base.Start();
    }

    protected override void Strike()
    {
        var victim = DrawServer();
        var normal = World.Network.Options.Conditions;
        Link[] links = [.. World.Network.Links.Where(link => link.To == victim.Index || link.From == victim.Index)];
        if (Swarm.Often(Choose, "slow name"))
        {
            var delay = Choose.Between("delay", configuration.ElectionTimeout / 2, configuration.ElectionTimeout * 4);
            Tell(victim, $"loses its connections, and its name takes {Seconds.Duration(delay)} to resolve");
            foreach (var link in links.Where(link => link.To == victim.Index))
            {
                link.Conditions = normal with { LookupDelay = delay };
                World.Network.BreakConnections(link.From, link.To);
            }
        }
        else
        {
            var rate = Swarm.Pick(Choose, "bandwidth", 20_000, 3_000);
            Tell(victim, $"has links of {rate} bytes per second");
            Array.ForEach(links, link => link.Conditions = normal with { BytesPerSecond = rate });
        }

        Later(Choose.Exponential("length", configuration.ElectionTimeout * 6), () =>
        {
            Array.ForEach(links, link => link.Conditions = normal);
            Tell(victim, "has normal links again");
        });
    }

    private void MoveAway()
    {
        var far = DrawServer();
        var latency = configuration.ClusterFaults.FarLatency;
        Tell(far, $"is {Seconds.Duration(latency)} further from the other servers");
        foreach (var other in cluster.Hosts.Where(host => host != far))
        {
            World.Network.Link(far.Index, other.Index).ExtraLatency = latency;
            World.Network.Link(other.Index, far.Index).ExtraLatency = latency;
        }
    }

    private SimNode DrawServer() => cluster.Hosts[Choose.Choose("server", cluster.Hosts.Count)];

    private void Tell(SimNode server, string what) =>
        World.Scheduler.Record(null, TraceKind.Fault, server.Index, 0, $"{server} {what}");
}
