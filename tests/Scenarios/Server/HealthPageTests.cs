using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Each page must fail exactly the checks that a trouble explains.</summary>
public sealed class HealthPageTests
{
    [Fact]
    public void A_node_that_starts_is_not_ready() => Rig.Run(
        async rig => AssertFailures(await new HealthProbe(rig.Platform.Loop, rig.Platform.Time).ReadyAsync(), "start"));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_is_not_ready_while_its_disk_fails_or_hangs(bool hangs) => Run(async (rig, _, probe) =>
    {
        rig.Host.DiskFaults.NextFlushFails = !hangs;
        rig.Host.DiskFaults.FlushesHangUntilTicks = hangs ? (rig.Now + (HealthCheck.Timeout * 2)).Ticks : 0;

        AssertFailures(await probe.ReadyAsync(), "disk");

        await rig.SleepAsync(HealthCheck.Timeout * 2);
        AssertFailures(await probe.ReadyAsync());
    });

    [Fact]
    public void A_node_whose_loop_is_stuck_is_not_alive() => Run(async (rig, _, probe) =>
    {
        var waiting = probe.LiveAsync();

        rig.Host.Time.Skip(HealthCheck.Timeout);

        AssertFailures(await probe.LiveAsync(), "loop");
        await waiting;
    });

    [Fact]
    public void Alarms_fail_the_pages_as_in_etcd() => Run(async (_, cluster, probe) =>
    {
        await cluster.Leader.RaiseAsync(KvAlarmKind.NoSpace, new NodeId(1));
        await cluster.Leader.RaiseAsync(KvAlarmKind.NoSpace, new NodeId(2));
        await cluster.SettleAsync();
        AssertFailures(await probe.ReadyPageAsync(""));
        AssertFailures(await probe.HealthPageAsync(""), "NOSPACE");

        await cluster.Leader.RaiseAsync(KvAlarmKind.Corrupt, new NodeId(1));
        await cluster.SettleAsync();
        AssertFailures(await probe.ReadyPageAsync(""), "data_corruption");
        AssertFailures(await probe.HealthPageAsync("?a=b&exclude=NOSPACE"), "CORRUPT");
        AssertFailures(await probe.LiveAsync());
    });

    [Fact]
    public void A_member_without_a_leader_passes_only_the_local_checks() => Run(async (rig, cluster, probe) =>
    {
        cluster.Leader.Dispose();
        await rig.SleepAsync(LabCluster.ElectionTimeout * 3);

        AssertFailures(await probe.ReadyPageAsync(""), "linearizable_read");
        AssertFailures(await probe.HealthPageAsync(""), "linearizable_read");
        AssertFailures(await probe.HealthPageAsync("?serializable=true"));
        AssertFailures(await probe.LiveAsync());
    });

    [Fact]
    public void A_learner_is_ready_unless_the_probe_demands_a_vote() => Run(async (_, cluster, probe) =>
    {
        AssertFailures(await probe.ReadyPageAsync("?voter=true"));

        var demotion = new MemberChange(MemberChangeKind.Demote, cluster.Follower.Replica.Raft.Id);
        await cluster.Leader.Replica.ChangeMembershipAsync([demotion]);
        await cluster.SettleAsync();

        AssertFailures(await probe.ReadyPageAsync("?voter=true"), "voter");
        AssertFailures(await probe.ReadyPageAsync(""));
    });

    [Fact]
    public void Callers_share_one_check_and_its_result_for_a_while() => Rig.Run(async rig =>
    {
        var runs = 0;
        var check = new HealthCheck(rig.Platform.Time, "it hangs", async () =>
        {
            await rig.SleepAsync(Rig.Moment);
            return $"{++runs}";
        });

        Assert.All(await Task.WhenAll(check.RunAsync(), check.RunAsync()), result => Assert.Equal("1", result));
        Assert.Equal("1", await check.RunAsync());
        await rig.SleepAsync(HealthCheck.Timeout);
        Assert.Equal("2", await check.RunAsync());
    });

    private static void AssertFailures(HealthReport report, params string[] checks)
    {
        Assert.Equal(checks, report.Results.Where(result => result.Problem is not null).Select(result => result.Check));
        Assert.Equal(checks.Length == 0 ? 200 : 503, report.HttpStatus);
    }

    private static void Run(Func<Rig, LabCluster, HealthProbe, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2);
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await test(rig, cluster, new(rig.Platform.Loop, rig.Platform.Time) { Health = cluster.Follower.Node.Health });
    });
}
