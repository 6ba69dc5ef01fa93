using RaftKv.Consensus;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A leader sends one window of entries in each round trip. Over a long link, a small window may carry less than the
/// clients write. Then a learner rightly gets no vote, and a voter is rightly not ready. The operator sees that it
/// lags, and pauses the clients.
/// </summary>
internal static class FarMembers
{
    /// <summary>The election timeouts for which the member must try to catch up under load.</summary>
    private const int TimeoutsUnderLoad = 10;

    /// <summary>Runs a step that waits for a member. The clients pause for its rest if that one lags.</summary>
    public static void LetCatchUp(this Site site, Machine member, Action step)
    {
        var isOver = false;
        Action? resumeClients = null;
        if (site.Configuration.ClusterFaults.FarLatency > TimeSpan.Zero)
            site.World.After(site.ElectionTimeout * TimeoutsUnderLoad, () => Look(LogIndex.Zero));
        step();
        isOver = true;
        resumeClients?.Invoke();

        void Look(LogIndex committedBefore)
        {
            if (isOver)
                return;
            if (member.Server?.Replica.Raft.LastIndex < committedBefore)
            {
                site.Say($"pauses the clients, because {member.Address} lags");
                resumeClients = site.PauseClients();
                return;
            }

            var committed = site.Cluster.Groups[0].Applied;
            site.World.After(site.ElectionTimeout, () => Look(committed));
        }
    }
}
