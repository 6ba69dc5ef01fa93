using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Makes the servers' clocks run too fast or too slow, and their wall clocks jump.</summary>
/// <remarks>
/// With leases, the rates stay within the allowed drift. Some faults use the whole range: the leader gets the slowest
/// clock and its voters the fastest.
/// </remarks>
internal sealed class ClockFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(
        world, configuration.Faults.ClockFaults ? TimeSpan.FromSeconds(1) : TimeSpan.Zero, Lanes.ClockFaults)
{
    /// <summary>How many times as long a wait can take by the slowest clock.</summary>
    public const int MostSlowdown = 2;

    public override void Start()
    {
        base.Start();
        if (configuration.ClusterFaults.StretchesEveryLease)
            cluster.Elected += leader =>
                Begin(() => Later(TimeSpan.Zero, () => StretchLeaseOf(leader.Host)));
    }

    /// <summary>Draws the speed of a clock, in per cent of true time.</summary>
    private int Rate() => configuration.Raft.LeaseReads
        ? 100 - configuration.Raft.ClockDriftPercent
            + Choose.Choose("drift", (configuration.Raft.ClockDriftPercent * 2) + 1)
        : 100 + Choose.Choose("faster", 101) - Choose.Choose("slower", 51);

    protected override void Strike()
    {
        var clock = cluster.Hosts[Choose.Choose("victim", cluster.Hosts.Count)].Time;
        switch (Choose.Choose("rate or jump", 4))
        {
            case 0:
                clock.SetRate(Rate(), 100);
                break;
            case < 3 when configuration.Raft.LeaseReads && cluster.Leader(Choose) is { } leader:
                StretchLeaseOf(leader.Host);
                break;
            default:
                clock.JumpWall(TimeSpan.FromSeconds(Choose.Choose("jump", 7201) - 3600));
                break;
        }
    }

    private void StretchLeaseOf(SimNode leader)
    {
        var drift = configuration.Raft.ClockDriftPercent;
        foreach (var host in cluster.Hosts)
            host.Time.SetRate(host == leader ? 100 - drift : 100 + drift, 100);
    }
}
