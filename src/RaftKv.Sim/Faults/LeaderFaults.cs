using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Hits every leader with a fault, often just after its election or its first commit, when no other server knows about
/// that commit yet. There are three faults. (1) The leader crashes. (2) It is cut off from the other servers, or from
/// all but one, but not from its clients. (3) It is paused until its successor has handed the leadership to a third
/// server. Then it finds the requests of clients and the messages of two newer leaders in one turn.
/// </summary>
/// <remarks>
/// After several such leaders, servers have uncommitted entries of several terms. These test the finer rules of Raft.
/// </remarks>
internal sealed class LeaderFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.LeaderFaults)
{
    private Freezing? _freezing;

    public override void Start()
    {
        if (configuration.ClusterFaults.LeaderFaultPercent == 0)
            return;
        cluster.Elected += leader => Begin(() => OnElected(leader));
        cluster.Commits += leader => Begin(() =>
        {
            if (Choose.Choose("at its first commit", 3) == 2)
                Later(TimeSpan.Zero, () => Strike(leader.Host));
        });
    }

    private void OnElected(Machine leader)
    {
        if (_freezing is not { } freezing)
        {
            StrikeSoon(leader);
        }
        else if (freezing.IsHandedOver)
        {
            var heartbeat = configuration.Raft.HeartbeatInterval;
            Later(heartbeat + Choose.Exponential("thaw", heartbeat), () => Thaw(freezing));
        }
        else
        {
            freezing.IsHandedOver = true;
            Later(TimeSpan.Zero, () => HandOver(leader));
        }
    }

    private void StrikeSoon(Machine leader)
    {
        var mean = Choose.Choose("soon", 100) >= 100 - configuration.ClusterFaults.LeaderFaultPercent
            // If the fault comes at once, only the leader's own disk has its first entries.
            ? (configuration.Faults.Latency + configuration.Faults.FlushLatency) * (Choose.Choose("how soon", 2) * 4)
            : configuration.ElectionTimeout * 4;
        Later(Choose.Exponential("after election", mean), () => Strike(leader.Host));
    }

    private void Strike(SimNode leader)
    {
        var downtime = Choose.Exponential("downtime", configuration.ElectionTimeout * 3);
        var fault = Choose.Choose("cut, crash or freeze", 4);
        if (fault == 3)
        {
            Freeze(leader);
        }
        else if (fault > 0)
        {
            cluster.SetLinks(leader, isUp: false, kept: Ally(leader));
            Later(downtime, () => cluster.SetLinks(leader, isUp: true));
        }
        else if (leader.IsRunning)
        {
            leader.Crash(Choose.Choose("power loss", 100) >= 100 - configuration.Faults.PowerLossPercent);
            Later(downtime, leader.StartIfDown);
        }
    }

    private void Freeze(SimNode leader)
    {
        // One at a time, because the fault also uses the next two leaders.
        if (_freezing is not null || !leader.IsRunning)
            return;
        leader.Pause();
        var freezing = _freezing = new Freezing(leader);
        Later(configuration.ElectionTimeout * 5, () => Thaw(freezing));
    }

    private void Thaw(Freezing freezing)
    {
        if (_freezing != freezing)
            return;
        freezing.Leader.Resume();
        _freezing = null;
    }

    private static void HandOver(Machine leader)
    {
        if (leader.Server is { } server)
            leader.Host.Post(() => _ = server.Replica.TransferAsync());
    }

    /// <summary>Half of the time, returns a follower that stays connected and still receives entries.</summary>
    private SimNode? Ally(SimNode leader)
    {
        var ally = Choose.Choose("ally", cluster.Hosts.Count * 2);
        return ally < cluster.Hosts.Count && cluster.Hosts[ally] != leader ? cluster.Hosts[ally] : null;
    }

    private sealed class Freezing(SimNode leader)
    {
        public SimNode Leader { get; } = leader;

        /// <summary>True if the successor was asked to hand over the leadership.</summary>
        public bool IsHandedOver { get; set; }
    }
}
