using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets time pass while servers apply entries, as on a busy processor. Then they leave the remaining entries to a later
/// turn. All clocks skip together, so that none exceeds the drift that read leases allow.
/// </summary>
internal sealed class LongTurnFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.LongTurnsEvery, Lanes.Cluster.LongTurns)
{
    private int _slowEntries;
    private TimeSpan _delay;

    public override void Start()
    {
        if (configuration.ClusterFaults.LongTurnsEvery > TimeSpan.Zero)
            cluster.Current.Groups[0].CommandApplied += (_, _, _) => Delay();
        base.Start();
    }

    protected override void Strike()
    {
        var heartbeat = configuration.Raft.HeartbeatInterval;
        (_slowEntries, _delay) = (1 + Choose.Choose("entries", 20), Choose.Between("delay", heartbeat / 20, heartbeat));
    }

    private void Delay()
    {
        if (IsStopped || _slowEntries == 0)
            return;
        _slowEntries--;
        foreach (var node in World.Nodes)
            node.Time.Skip(_delay);
    }
}
