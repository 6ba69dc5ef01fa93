using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>The interruptions that arrive within a round trip, so that they can meet even the shortest wait.</summary>
internal abstract class InterruptingFaults(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients, Lane lane)
    : FaultInjector(world, lane)
{
    protected SimCluster Cluster => cluster;

    protected SeedConfiguration Configuration => configuration;

    protected IWorkload Clients => clients;

    protected TimeSpan Timeout => configuration.ElectionTimeout;

    /// <summary>Writes a fault to the trace.</summary>
    protected void Tell(SimNode host, string awaited, string fault) =>
        World.Scheduler.Record(null, TraceKind.Fault, host.Index, 0, $"while {host} waits for {awaited}, {fault}");

    protected void CutPower(SimNode host, TimeSpan length)
    {
        host.Crash(isPowerLoss: true);
        Later(length, host.StartIfDown);
    }

    /// <summary>Cuts a leader off for longer than the others wait for it.</summary>
    protected void CutOff(SimNode leader, TimeSpan length)
    {
        cluster.SetLinks(leader, isUp: false);
        Later(length + Timeout, () => cluster.Reconnect(leader));
    }

    protected void LoseCallers(SimNode host)
    {
        cluster.Waits.Record(host, InterruptionKind.LostCaller);
        clients.CancelCalls(host);
        foreach (var client in World.Nodes.Except(cluster.Hosts))
            World.Network.BreakConnections(host.Index, client.Index);
    }

    /// <summary>Pauses a follower, whose wait would be over before the leader's news arrives.</summary>
    protected void Prolong(SimNode host, SimNode? leader)
    {
        if (host == leader || host.IsPaused)
            return;
        host.Pause();
        Later((configuration.Faults.Latency + configuration.Faults.FlushLatency) * 6, host.Resume);
    }
}
