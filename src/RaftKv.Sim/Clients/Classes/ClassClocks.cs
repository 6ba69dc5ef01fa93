using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Moves the wall clocks under a class with a version. All jump to the next timer, because a seed lasts only seconds.
/// In a cluster that keeps three voters, one clock is also wrong by a year, which the class's time must not follow.
/// </summary>
internal sealed class ClassClocks(SimWorld world, SimCluster cluster, SeedConfiguration configuration, bool isOn)
    : RepeatingFaults(world, isOn ? configuration.Faults.Duration / Strikes : default, Lanes.Cluster.ClassClocks)
{
    private const int Strikes = 12;

    private static readonly TimeSpan _error = TimeSpan.FromDays(365);

    // How far the first server's clock is wrong, in multiples of the error.
    private int _wrong;
    private long _latestMs;

    private bool KeepsThreeVoters => configuration is
    {
        Nodes: >= 3, Operator: null, ClusterFaults: { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0 },
    };

    private IEnumerable<ClassObject> Objects => cluster.ServersOf(cluster.Current.Groups[0])
        .Where(server => server.Replica.Raft.Role == Role.Leader && server.Memory.FreeBytes > 0)
        .Select(server => server.StateMachine.State.Class.Object);

    /// <summary>Call this before the servers start.</summary>
    public void SetFirstClock()
    {
        if (KeepsThreeVoters && configuration.Class is { BeginsWithWrongClock: true })
            Begin(() => SetWrong(Swarm.Pick(Choose, "behind or ahead", -1, 1, 1)));
    }

    public void Applied(KvCommand command)
    {
        _latestMs = Math.Max(_latestMs, command.Parts.Class?.TimeMs ?? 0);
        if (!KeepsThreeVoters || command.Parts.Class is not { } stamp)
            return;
        var right = cluster.Hosts[1].Time.GetUtcNow();
        var stamped = DateTimeOffset.FromUnixTimeMilliseconds(stamp.TimeMs);
        if (stamped - right > _error / 2)
            World.Fail("one wrong clock does not move the time of a class", $"an entry has {stamped:u} at {right:u}");
    }

    /// <summary>Moves all clocks a second beyond the time of the class.</summary>
    /// <returns>Says whether the timers have run that are due then.</returns>
    public Func<bool> MakeTimersDue()
    {
        if (!isOn)
            return () => true;
        var nowMs = _latestMs + TimeSpan.MillisecondsPerSecond;
        JumpAll(nowMs - cluster.Hosts.Min(host => host.Time.GetUtcNow()).ToUnixTimeMilliseconds());
        return () => !Objects.Any(hosted => hosted.NextTimer?.DueMs <= nowMs);
    }

    protected override void Strike()
    {
        if (KeepsThreeVoters && Choose.Choose("wrong clock", 4) == 0)
        {
            SetWrong(Choose.Choose("behind or ahead", 3) - 1);
        }
        else if (Objects.Min(hosted => hosted.NextTimer?.DueMs) is { } dueMs)
        {
            var aheadMs = dueMs - cluster.Hosts[^1].Time.GetUtcNow().ToUnixTimeMilliseconds();
            JumpAll(Math.Min(aheadMs, (long)_error.TotalMilliseconds));
        }
    }

    private void SetWrong(int wrong)
    {
        cluster.Hosts[0].Time.JumpWall(_error * (wrong - _wrong));
        _wrong = wrong;
    }

    private void JumpAll(long aheadMs)
    {
        foreach (var host in cluster.Hosts)
            host.Time.JumpWall(TimeSpan.FromMilliseconds(Math.Max(0, aheadMs)));
    }
}
