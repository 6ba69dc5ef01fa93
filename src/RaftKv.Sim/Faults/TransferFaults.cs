using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Faults;

/// <summary>
/// An administrator who transfers the leadership to any server, even to one that cannot lead, and who shuts servers
/// down gracefully, which also transfers it. Some leaders are cut off before they learn that the transfer has
/// succeeded.
/// </summary>
internal sealed class TransferFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.TransferEvery, Lanes.Cluster.Transfers)
{
    protected override void Strike()
    {
        var victim = cluster.Machines[Choose.Choose("server", cluster.Hosts.Count)];
        var target = new NodeId(Choose.Choose("successor", cluster.Hosts.Count + 1));
        if (Choose.Choose("leader", 2) == 1 && cluster.Leader(Choose) is { } leader)
            victim = leader;
        var leaves = Choose.Choose("shut down", 4) == 3;
        if (victim.Node is not { } node)
            return;
        var host = victim.Host;
        World.Scheduler.Remark(
            null, TraceKind.Fault, $"{host} is told to {(leaves ? "shut down" : "hand over its leadership")}");
        if (!leaves)
        {
            host.Post(() => _ = node.Server.Replica.TransferAsync(target));
            if (Choose.Choose("cut off", 2) == 1)
                Later(Choose.Exponential("told", configuration.Faults.Latency * 2), () => CutOff(host));
            return;
        }

        var generation = host.Generation;
        var stop = InThisIncident(() =>
        {
            if (host.IsRunning && host.Generation == generation)
                host.Exit();
            // At the end of the faults, all stopped servers are started. This one may stop after that.
            EvenLater(Choose.Exponential("downtime", configuration.ElectionTimeout * 2), host.StartIfDown);
        });
        host.Post(Leave);

        // async void, so that an unexpected exception fails the seed.
        async void Leave()
        {
            try
            {
                await node.StopAsync();
            }
            catch (IOException failure) when (InjectedFaultException.HasCaused(failure) || IsOfTakenLog(failure))
            {
                // The process ends all the same, with an error.
            }

            World.After(TimeSpan.Zero, stop);
        }

        bool IsOfTakenLog(IOException failure) =>
            failure.GetBaseException() is LostFileException && victim.LostLogIn == generation;
    }

    private void CutOff(SimNode host)
    {
        cluster.SetLinks(host, isUp: false);
        var time = Choose.Exponential("cut off", configuration.ElectionTimeout * 2);
        Later(time, () => cluster.SetLinks(host, isUp: true));
    }
}
