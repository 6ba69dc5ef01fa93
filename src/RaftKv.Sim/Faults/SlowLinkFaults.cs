using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Delays the messages to a server, from it, or both, by up to an election time-out. Half of the time, the server's own
/// messages are lost a little later, while it still receives answers to earlier ones. Half of the time the server is a
/// leader, which then takes old answers for new ones.
/// </summary>
internal sealed class SlowLinkFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.SlowLinkEvery, Lanes.Cluster.SlowLinks)
{
    protected override void Strike()
    {
        var victim = cluster.Hosts[Choose.Choose("server", cluster.Hosts.Count)];
        if (Choose.Choose("leader", 2) == 1 && cluster.Leader(Choose) is { } leader)
            victim = leader.Host;
        var delay = Choose.Between("delay", configuration.Raft.HeartbeatInterval, configuration.ElectionTimeout);
        var direction = Choose.Choose("direction", 4);
        var normal = World.Network.Options.Conditions;
        Link[] into = [.. Others(victim).Select(other => World.Network.Link(other.Index, victim.Index))];
        Link[] outOf = [.. Others(victim).Select(other => World.Network.Link(victim.Index, other.Index))];
        Link[] slow = direction <= 1 ? into : direction == 2 ? outOf : [.. into, .. outOf];
        Array.ForEach(slow, link => link.Conditions = normal with { LatencyLeast = delay });
        Tell(victim, direction <= 1 ? "receives late" : direction == 2 ? "sends late" : "sends and receives late");
        if (Choose.Choose("dies", 2) == 1)
        {
            Later(Choose.Exponential("mute", delay * 2), () => Array.ForEach(outOf, link => link.IsUp = false));
            Tell(victim, "will soon lose what it sends");
        }

        Later(Choose.Exponential("slow", configuration.ElectionTimeout * 4), () =>
        {
            Array.ForEach(slow, link => link.Conditions = normal);
            Array.ForEach(outOf, link => link.IsUp = true);
            Tell(victim, "has normal links again");
        });
    }

    private IEnumerable<SimNode> Others(SimNode victim) => cluster.Hosts.Where(host => host != victim);

    private void Tell(SimNode victim, string what) =>
        World.Scheduler.Record(null, TraceKind.Fault, victim.Index, 0, $"{victim} {what}");
}
