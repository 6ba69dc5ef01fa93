using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Cuts a running follower off while the users change or the history is compacted, and lets it learn that from a
/// snapshot. Its caches and open calls must then follow the new state, although no entry has told them.
/// </summary>
internal sealed class AbsenceFaults(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients)
    : RepeatingFaults(world, configuration.ClusterFaults.AbsenceEvery, Lanes.Cluster.Absences)
{
    private const int MostSteps = 10;

    private bool _isStriking;

    protected override void Strike()
    {
        var followers = cluster.Machines.Where(Overtaking.CanSpare).ToArray();
        if (_isStriking || followers.Length == 0)
            return;
        _isStriking = true;
        var follower = Choose.One(followers);
        var overtaking = new Overtaking(cluster, follower, follower.Server!);
        overtaking.CutOff();
        if (clients.CanChangePermissions && Swarm.Often(Choose, "users"))
            clients.ChangePermissions();
        else if (clients.CanCompact)
            clients.Compact(Choose);
        Later(configuration.ElectionTimeout / 2, () => Overtake(overtaking, MostSteps));
    }

    private void Overtake(Overtaking overtaking, int steps)
    {
        if (steps > 0 && overtaking.Step())
        {
            Later(configuration.ElectionTimeout / 8, () => Overtake(overtaking, steps - 1));
            return;
        }

        overtaking.End();
        _isStriking = false;
    }
}
