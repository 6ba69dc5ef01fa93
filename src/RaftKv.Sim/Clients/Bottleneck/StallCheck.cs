using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// A client renews its lease as etcd's client for C++ does: one second before the end, which it counts from the last
/// answer. Meanwhile, the disks or the followers stall for longer than that second.
/// </summary>
internal sealed class StallCheck(BottleneckRig rig, EtcdLoadClient client)
{
    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _margin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _shortestStall = TimeSpan.FromMilliseconds(1100);
    private static readonly TimeSpan _longestStall = TimeSpan.FromMilliseconds(2500);
    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(50);

    private enum Stall
    {
        AllDisks,
        DisksOfFollowers,
        Followers,
    }

    public void Run()
    {
        rig.Say("a client renews its lease one second before the end");
        var lease = rig.Finish("a late grant", GrantAsync);
        Renew(lease, hasStall: true);
        Renew(lease, hasStall: rig.World.Choose.Choose("last stall", 2) == 0);
        RequireEnd(lease);
        rig.World.Await("a settled cluster", rig.Cluster.IsSettled);
    }

    /// <summary>A grant that fails may have created a lease, which nobody uses.</summary>
    private async Task<long> GrantAsync()
    {
        BeginStall();
        long lease;
        while ((lease = await client.GrantAsync(_ttl)) == 0)
            await rig.DelayAsync(_retryPause);
        return lease;
    }

    private void Renew(long lease, bool hasStall)
    {
        var promised = rig.Finish("a renewal", async () =>
        {
            await rig.DelayAsync(_ttl - _margin);
            if (hasStall)
                BeginStall();
            TimeSpan? answer;
            while ((answer = await client.KeepAliveAsync(lease)) is null)
                await rig.DelayAsync(_retryPause);
            return answer;
        });
        rig.Require(
            promised == _ttl, "a lease outlives a stall",
            $"a lease of {Seconds.Duration(_ttl)} has ended within {Seconds.Duration(_ttl - _margin)} of its answer");
    }

    /// <summary>The client has gone. The time without a leader does not count towards its lease.</summary>
    private void RequireEnd(long lease)
    {
        var terms = rig.Terms;
        var limit = _ttl + _margin;
        rig.World.RunUntil(HasEnded, limit);
        rig.Require(
            HasEnded() || rig.Terms != terms, "a lease ends in time",
            $"a lease of {Seconds.Duration(_ttl)} still lives {Seconds.Duration(limit)} after its last answer");

        bool HasEnded() => !rig.Leader.Server!.StateMachine.State.Leases.Contains(lease);
    }

    private void BeginStall()
    {
        var time = rig.World.Choose.Between("stall", _shortestStall, _longestStall);
        // A member that is paused does not get the renewal in time.
        Stall[] stalls = rig.Settings.Client == BottleneckClient.EtcdAtLeader
            ? [Stall.AllDisks, Stall.DisksOfFollowers, Stall.Followers]
            : [Stall.AllDisks, Stall.DisksOfFollowers];
        var stall = rig.World.Choose.One(stalls, "stalled part");
        var hosts = stall == Stall.AllDisks ? rig.Cluster.Hosts : rig.Followers.Select(machine => machine.Host);
        rig.Say($"a stall of {Seconds.Duration(time)} begins: {stall}");
        foreach (var host in hosts)
        {
            if (stall == Stall.Followers)
            {
                host.Pause();
                rig.World.After(time, host.Resume);
            }
            else
            {
                host.DiskFaults.FlushesHangUntilTicks = (rig.World.Now + time).Ticks;
            }
        }
    }
}
