using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The end of one member costs neither the quorum nor the time of a lease.</summary>
public sealed class RoutineStepTests
{
    [Theory]
    [InlineData(MemberChangeKind.Remove)]
    [InlineData(MemberChangeKind.Demote)]
    public void A_voter_whose_connection_has_just_closed_counts_for_no_majority(MemberChangeKind kind) =>
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 3);
            await cluster.StartAsync();
            var leader = cluster.Leader.Replica;
            var ended = cluster.Follower.Replica.Raft.Id;
            await cluster.StopAsync((int)ended.Value);
            await rig.SleepAsync(Rig.Moment);

            var outcome = await leader.ChangeMembershipAsync([new(kind, cluster.Follower.Replica.Raft.Id)]);

            Assert.Equal(ProposalStatus.Refused, outcome.Status);
            Assert.StartsWith($"{ended.Name} is not connected", outcome.Reason);
            Assert.Equal(ProposalStatus.Applied, (await leader.ChangeMembershipAsync([new(kind, ended)])).Status);
        });

    [Fact]
    public void A_learner_whose_connection_has_just_closed_gets_no_vote() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var leader = cluster.Leader.Replica;
        var learner = cluster.Follower.Replica.Raft.Id;
        await leader.ChangeMembershipAsync([new(MemberChangeKind.Demote, learner)]);
        await rig.SleepAsync(Rig.Moment);
        await cluster.StopAsync((int)learner.Value);
        await rig.SleepAsync(Rig.Moment);

        var outcome = await leader.ChangeMembershipAsync([new(MemberChangeKind.Promote, learner)]);

        Assert.Equal(ProposalStatus.Busy, outcome.Status);
    });

    [Fact]
    public void A_new_leader_of_an_idle_store_extends_a_lease_by_at_most_a_tenth() => Rig.Run(async rig =>
    {
        var ttl = TimeSpan.FromHours(1);
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        await using (var clerk = cluster.NewClerk())
            await clerk.ExecuteAsync(KvRequest.GrantLease(ttl));

        await rig.SleepAsync(ttl * 0.5);
        await cluster.StopAsync((int)cluster.Leader.Replica.Raft.Id.Value);

        await rig.SleepAsync(ttl * 0.49);
        Assert.NotEqual(long.MaxValue, cluster.Leader.StateMachine.NextLeaseDueMs);
        await rig.SleepAsync(ttl * 0.11);
        Assert.Equal(long.MaxValue, cluster.Leader.StateMachine.NextLeaseDueMs);
    });
}
