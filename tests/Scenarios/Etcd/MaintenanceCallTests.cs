using FsCheck.Xunit;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Checks;
using Xunit;
using static RaftKv.Etcd.Protocol.AlarmRequest.Types;

namespace RaftKv.Scenarios.Etcd;

/// <summary>An administrator's calls. With no other caller, their answers are known exactly.</summary>
public sealed class MaintenanceCallTests
{
    [Property(MaxTest = 20, EndSize = 12)]
    public void The_alarms_behave_like_a_set(AlarmChange[] changes) => Run(async (_, member) =>
    {
        var raised = new HashSet<AlarmMember>();
        foreach (var change in changes)
        {
            var alarm = new AlarmMember { Alarm = (AlarmType)(change.Kind % 3), MemberID = change.Member % 2UL };
            var action = change.Raises ? AlarmAction.Activate : AlarmAction.Deactivate;
            var isNamed = change.Raises ? alarm.Alarm != AlarmType.None : raised.Remove(alarm);
            if (change.Raises && isNamed)
                raised.Add(alarm);

            var response = await member.AskAsync<AlarmResponse>(
                new AlarmRequest { Action = action, Alarm = alarm.Alarm, MemberID = alarm.MemberID });

            Assert.Equal(isNamed ? alarm : null, response.Alarms.SingleOrDefault());
            var list = await member.AskAsync<AlarmResponse>(new AlarmRequest { Alarm = alarm.Alarm });
            var ofKind = raised.Where(each => alarm.Alarm == AlarmType.None || each.Alarm == alarm.Alarm);
            Assert.True(ofKind.ToHashSet().SetEquals(list.Alarms));
            Assert.Equal(raised.Count, (await member.AskAsync<StatusResponse>(new StatusRequest())).Errors.Count);
        }
    });

    [Fact]
    public void An_unknown_alarm_or_action_is_refused() => Run(async (_, member) =>
    {
        Assert.Contains("unknown alarm", await member.ErrorOfAsync(new AlarmRequest { Action = (AlarmAction)3 }));
        Assert.Contains("unknown alarm", await member.ErrorOfAsync(new AlarmRequest { Alarm = (AlarmType)3 }));
    });

    [Fact]
    public void A_followers_status_has_the_leader_and_its_own_last_write() => Run(async (cluster, member) =>
    {
        var revision = await member.PutAsync("k", 10_000);

        var status = await member.AskAsync<StatusResponse>(new StatusRequest());

        var raft = cluster.Leader.Replica.Raft;
        Assert.Equal(revision, status.Header.Revision);
        Assert.Equal((member.Identity.Of(raft.Id), (ulong)raft.Term.Value), (status.Leader, status.RaftTerm));
        Assert.Equal((ulong)raft.LastIndex.Value, status.RaftIndex);
        Assert.Equal(status.RaftIndex, status.RaftAppliedIndex);
        Assert.InRange(status.DbSizeInUse, 10_000, status.DbSize);
        Assert.Equal(cluster.Follower.Limits.MaxStoreBytes, status.DbSizeQuota);
    });

    [Fact]
    public void A_write_changes_the_hash_but_not_that_of_an_earlier_revision() => Run(async (cluster, member) =>
    {
        var revision = await member.PutAsync("a");
        var before = await cluster.EtcdOf(cluster.Leader).AskAsync<HashKVResponse>(new HashKVRequest());

        await member.PutAsync("b");

        var past = await member.AskAsync<HashKVResponse>(new HashKVRequest { Revision = revision });
        Assert.Equal((before.Hash, revision, -1L), (past.Hash, past.HashRevision, past.CompactRevision));
        Assert.NotEqual(before.Hash, (await member.AskAsync<HashResponse>(new HashRequest())).Hash);
    });

    [Fact]
    public void No_write_goes_to_a_leader_that_has_handed_over() => Run(async (cluster, successor) =>
    {
        var server = cluster.Leader;
        var former = cluster.EtcdOf(server);
        await former.PutAsync("k");
        await successor.PutAsync("k");
        await former.AskAsync<MoveLeaderResponse>(new MoveLeaderRequest { TargetID = successor.Identity.Self });
        await cluster.SettleAsync();

        await former.PutAsync("k");
        await successor.PutAsync("k");

        var puts = ServerMetrics.Read(server)
            .Where(metric => metric.Key.StartsWith("raftkv_operations_total put", StringComparison.Ordinal));
        Assert.Equal(2, puts.Sum(metric => metric.Value));
    });

    private static void Run(Func<LabCluster, EtcdServices, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2) { Etcd = new() };
        await cluster.StartAsync();
        await test(cluster, cluster.EtcdOf(cluster.Follower));
    });

    public sealed record AlarmChange(byte Kind, byte Member, bool Raises);
}
