using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes leaders take turns. Each is cut off right after its election, before another server has its entries, or after
/// its first commit. It comes back when the next leader is cut off, and can lead again with entries that no other
/// server has. If leaders counted replicas of entries from earlier terms, one could overwrite what another has
/// committed (paper figure 8).
/// </summary>
internal sealed class RivalFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.Rivals)
{
    private SimNode? _away;

    public override void Start()
    {
        if (configuration.ClusterFaults.RivalPercent == 0)
            return;
        cluster.Elected += leader => Begin(() =>
        {
            var isAtOnce = Choose.Choose("at its election", 100) >= 100 - configuration.ClusterFaults.RivalPercent;
            TakeAway(leader.Host, isAtOnce ? default : Choose.Exponential("later", configuration.ElectionTimeout * 2));
        });
        cluster.Commits += leader => Begin(() =>
        {
            if (Choose.Choose("at its first commit", 3) > 0)
                TakeAway(leader.Host, default);
        });
    }

    private void TakeAway(SimNode host, TimeSpan delay) => Later(delay, () =>
    {
        if (_away == host)
            return;
        // This comes first, so that the two leaders never reach each other.
        BringBack();
        _away = host;
        cluster.SetLinks(host, isUp: false);
        // The other servers may need it for a majority.
        Later(configuration.ElectionTimeout * 10, () =>
        {
            if (_away == host)
                BringBack();
        });
    });

    private void BringBack()
    {
        if (_away is not { } host)
            return;
        _away = null;
        cluster.Reconnect(host);
    }
}
