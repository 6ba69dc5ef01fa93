using RaftKv.Consensus;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A leader sends one window of entries in each round trip. Over a long link, a small window may carry less than the
/// clients write, and then a learner rightly gets no vote. The operator sees that it lags, and pauses the clients.
/// </summary>
internal static class FarLearners
{
    /// <summary>The election timeouts for which the learner must try to catch up under load.</summary>
    private const int TimeoutsUnderLoad = 10;

    /// <summary>Runs a promotion. The clients pause for the rest of it if the learner lacks old entries.</summary>
    public static void Promote(this Site site, Machine learner, Action promotion)
    {
        var isOver = false;
        Action? resumeClients = null;
        if (site.Configuration.ClusterFaults.FarLatency > TimeSpan.Zero)
            site.World.After(site.ElectionTimeout * TimeoutsUnderLoad, () => Look(LogIndex.Zero));
        promotion();
        isOver = true;
        resumeClients?.Invoke();

        void Look(LogIndex committedBefore)
        {
            if (isOver)
                return;
            if (learner.Server?.Replica.Raft.LastIndex < committedBefore)
            {
                site.Say($"pauses the clients, because {learner.Address} lags");
                resumeClients = site.PauseClients();
                return;
            }

            var committed = site.Cluster.Groups[0].Applied;
            site.World.After(site.ElectionTimeout, () => Look(committed));
        }
    }
}
