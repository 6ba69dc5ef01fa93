using System.Diagnostics.Metrics;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Server.Condition.SickLab;

namespace RaftKv.Scenarios.Server.Condition;

/// <summary>How a member judges itself, and what its leader and its operator make of that.</summary>
public sealed class MemberConditionTests
{
    [Fact]
    public void An_idle_follower_sends_nothing_but_answers_to_heartbeats() => Run(async lab =>
    {
        var link = lab.World.Network.Link(lab.Cluster.HostOf(lab.Sick).Index, lab.Cluster.HostOf(lab.Leader).Index);
        var before = link.Messages;

        await lab.SleepAsync(30);

        Assert.InRange(link.Messages - before, 89, 91);
    });

    [Fact]
    public void The_condition_of_a_healthy_member_allocates_nothing_in_a_turn() => Run(async lab =>
    {
        await lab.SleepAsync(2);

        foreach (var replica in lab.Cluster.Servers.Select(server => server.Replica))
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            replica.Condition.TurnEnded(replica.Raft.Now);
            Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
        }
    });

    [Fact]
    public void A_member_without_clients_notices_that_it_is_behind() => Run(async lab =>
    {
        await lab.FallBehindAsync();
        await lab.SleepAsync(5);

        Assert.Equal(new(MemberCondition.Behind, ConditionCause.Applying), ConditionOf(lab.Sick));
        Assert.Equal(ConditionReport.Current, ConditionOf(lab.Healthy));
        Assert.Equal(["it is behind: it has yet to apply its log"], StatusOf(lab.Sick).ConditionRemarks);
        Assert.Equal((1, "applying"), Gauge(lab.Sick));
        Assert.Equal((0, "none"), Gauge(lab.Healthy));
    });

    [Fact]
    public void A_member_whose_disk_hangs_is_stuck() => Run(async lab =>
    {
        lab.HangDisk(lab.Sick);
        for (var put = 0; put < 100; put++)
            await lab.PutAsync("k");

        await lab.SleepAsync(6);

        Assert.Equal(["it is stuck: its disk hangs"], StatusOf(lab.Sick).ConditionRemarks);
        Assert.Equal((2, "disk_hangs"), Gauge(lab.Sick));
        var followers = StatusOf(lab.Leader).Followers.Select(follower => follower.Condition);
        Assert.Equal([MemberCondition.Stuck, MemberCondition.Current], followers);
    });

    [Fact]
    public void A_member_whose_disk_hangs_is_stuck_under_a_leader_that_does_not_say_so() => Run(async lab =>
    {
        lab.HangDisk(lab.Sick);
        for (var put = 0; put < 100; put++)
            await lab.PutAsync("k");
        var (replica, older) = (lab.Sick.Replica, new OlderLeader(lab.Leader));
        var time = lab.Sick.Node.Time;

        var report = await LabCluster.OnAsync(lab.Sick, async () =>
        {
            var comparison = new LeaderComparison(replica, replica.Raft, older, Now);
            var condition = new ReplicaCondition(replica, replica.Raft, comparison, new(replica.Raft, older), Now);
            for (var turn = 0; turn < 60; turn++)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), time);
                condition.TurnEnded(Now());
            }

            return condition.Report;
        });

        Assert.Equal(new(MemberCondition.Stuck, ConditionCause.DiskHangs), report);

        long Now() => time.GetElapsedTime(0).Ticks;
    });

    [Fact]
    public void A_member_that_cannot_reach_its_leader_is_stuck() => Run(async lab =>
    {
        lab.Mute(lab.Sick);
        for (var put = 0; put < 100; put++)
            await lab.PutAsync("k");

        await lab.SleepAsync(6);

        Assert.Equal(new(MemberCondition.Stuck, ConditionCause.LeaderUnreachable), ConditionOf(lab.Sick));
    });

    [Fact]
    public void A_removal_must_not_leave_a_majority_that_needs_a_stuck_voter() => Run(async lab =>
    {
        lab.HangDisk(lab.Sick);
        await lab.PutAsync("k");

        await lab.SleepAsync(2);
        var early = await lab.ChangeAsync(MemberChangeKind.Remove, lab.Healthy);
        await lab.SleepAsync(2);
        var late = await lab.ChangeAsync(MemberChangeKind.Remove, lab.Healthy);
        var ofStuck = await lab.ChangeAsync(MemberChangeKind.Remove, lab.Sick);

        Assert.Equal(ProposalStatus.Busy, early.Status);
        Assert.Equal(ProposalStatus.Refused, late.Status);
        Assert.StartsWith($"{IdOf(lab.Sick).Name} has stored nothing for ", late.Reason);
        Assert.Equal(ProposalStatus.Applied, ofStuck.Status);
        await lab.PutAsync("k");
    });

    [Fact]
    public void A_forced_removal_counts_on_a_stuck_voter() => Run(async lab =>
    {
        lab.HangDisk(lab.Sick);
        await lab.PutAsync("k");
        await lab.SleepAsync(4);

        _ = lab.ChangeAsync(MemberChangeKind.Remove, lab.Healthy, force: true);
        await lab.SleepAsync(0.1);

        Assert.True(lab.Leader.Replica.Raft.Configuration.IsJoint);
    });

    [Fact]
    public void A_voter_that_is_only_behind_still_counts_for_a_change() => Run(async lab =>
    {
        await lab.FallBehindAsync();

        Assert.Equal(ProposalStatus.Applied, (await lab.ChangeAsync(MemberChangeKind.Remove, lab.Healthy)).Status);
    });

    [Fact]
    public void A_leader_does_not_hand_over_to_a_member_that_replays() => Run(async lab =>
    {
        await lab.RestartSlowlyAsync();
        await lab.SleepAsync(1);
        var leader = lab.Leader;

        await LabCluster.OnAsync(leader, () => leader.Replica.TransferAsync());
        await lab.SleepAsync(0.2);

        Assert.Same(lab.Healthy, lab.Leader);
    });

    [Fact]
    public void A_learner_that_keeps_up_with_a_busy_state_machine_gets_its_vote() => Run(async lab =>
    {
        await lab.ChangeAsync(MemberChangeKind.Demote, lab.Sick);
        await lab.SleepAsync(1);
        lab.Cluster.Servers.ForEach(server => lab.SlowDown(server, Rig.Ms(100)));
        for (var caller = 0; caller < 5; caller++)
            lab.KeepBusy();
        await lab.SleepAsync(5);

        Assert.Equal(ProposalStatus.Applied, (await lab.ChangeAsync(MemberChangeKind.Promote, lab.Sick)).Status);
    });

    [Fact]
    public void A_learner_that_is_behind_waits_for_its_vote() => Run(async lab =>
    {
        await lab.ChangeAsync(MemberChangeKind.Demote, lab.Sick);
        await lab.SleepAsync(1);
        await lab.FallBehindAsync();
        await lab.SleepAsync(2);

        var outcome = await lab.ChangeAsync(MemberChangeKind.Promote, lab.Sick);

        Assert.Equal(ProposalStatus.Busy, outcome.Status);
        Assert.Contains("has yet to load", outcome.Reason);
    });

    private static ServerStatus StatusOf(KvServer server) =>
        AdministrationService.StatusOf(server.Node, server.Replica);

    private static (long Value, string? Cause) Gauge(KvServer server)
    {
        using var meter = new KvServerMeter(server);
        using var listener = new MeterListener();
        (long, string?) measured = (-1, null);
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == meter.Meter && instrument.Name == "raftkv_member_condition")
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => measured = (value, (string?)tags[0].Value));
        listener.Start();
        listener.RecordObservableInstruments();
        return measured;
    }

    /// <summary>Gives a leader's status as 0.11.0 does, without the conditions of its followers.</summary>
    private sealed class OlderLeader(KvServer leader) : IOtherMembers
    {
        public Task<ServerStatus?> AskStatusAsync(NodeId server, TimeSpan timeout) => LabCluster.OnAsync(leader, () =>
        {
            var status = StatusOf(leader);
            FollowerStatus[] followers = [.. status.Followers.Select(each => each with { Condition = default })];
            return Task.FromResult<ServerStatus?>(status with { Followers = followers });
        });

        public bool HasRefusedConnection(NodeId member, TimeSpan within) => false;
    }
}
