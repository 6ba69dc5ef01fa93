using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.Consensus.MemberChangeKind;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A change of members must leave a majority of servers that answer.</summary>
public sealed class MajorityScenarios
{
    private static readonly TimeSpan _longSilence = TimeSpan.FromSeconds(3.2);

    [Theory]
    [InlineData(Remove)]
    [InlineData(Demote)]
    public void A_leader_refuses_to_remove_the_last_live_follower(MemberChangeKind kind)
    {
        var cluster = Running(size: 3);
        cluster.Isolate(2);
        cluster.Pass(_longSilence);

        var refused = cluster.Propose(1, (kind, 3));

        Assert.Equal(
            "node 2 has not answered for 3.2 s; without it the new configuration has no majority", refused.Reason);
        Assert.Equal(ProposalStatus.Refused, refused.Status);
        Assert.Null(cluster.Change(1, (kind, 2)));
        cluster.Propose(1, "x");
        Assert.Equal(cluster[1].Raft.LastIndex, cluster[1].Raft.CommitIndex);
    }

    [Fact]
    public void A_change_waits_for_a_voter_that_pauses_and_is_refused_if_its_connection_has_closed()
    {
        var cluster = Running(size: 3);
        cluster.Isolate(2);
        cluster.Pass(2 * cluster[1].Raft.Options.ElectionTimeout);

        Assert.Equal(ProposalStatus.Busy, cluster.Propose(1, (Demote, 3)).Status);
        cluster[1].Step(Input.ChangeMembership(1, [new(Demote, Id(3))], force: false, disconnected: [Id(2)]));
        Assert.Equal(ProposalStatus.Refused, cluster[1].Proposals[^1].Status);

        cluster.Heal();
        cluster.Heartbeat(1);
        Assert.Null(cluster.Change(1, (Demote, 3)));
    }

    [Fact]
    public void A_forced_change_skips_the_majority_check()
    {
        var cluster = Running(size: 3);
        cluster.Isolate(2);
        cluster.Pass(_longSilence);

        cluster[1].Step(Input.ChangeMembership(1, [new(Remove, Id(3))], force: true));

        Assert.Equal("(n1 n2)&(n1 n2 n3)", $"{cluster[1].Raft.Configuration}");
    }

    [Fact]
    public void A_new_leader_waits_before_it_considers_a_voter_dead()
    {
        var cluster = Running(size: 3);
        cluster.Isolate(2);
        cluster.Elect(3);
        SetClocks(cluster, 3, leader: 3);

        Assert.Equal(ProposalStatus.Busy, cluster.Propose(3, (Remove, 1)).Status);
        cluster.Pass(_longSilence);
        Assert.Equal(ProposalStatus.Refused, cluster.Propose(3, (Remove, 1)).Status);
    }

    [Fact]
    public void A_server_without_other_voters_may_change_its_address()
    {
        var server = new TestServer(1, 1);
        server.Elect();

        server.Step(Input.ChangeMembership(1, [new(Move, Id(1), "elsewhere")]));

        Assert.Equal(ProposalStatus.Appended, Assert.Single(server.Proposals).Status);
    }

    [Fact]
    public void A_leader_that_changes_its_address_needs_a_majority_without_itself()
    {
        var pair = Running(size: 2);
        pair[1].Step(Input.ChangeMembership(1, [new(Move, Id(1), "elsewhere")]));
        Assert.Equal(
            "node 1 has not answered at its new address; without it the new configuration has no majority",
            pair[1].Proposals.Single().Reason);

        var three = Running(size: 3);
        three[1].Step(Input.ChangeMembership(1, [new(Move, Id(1), "elsewhere")]));
        Assert.Equal(ProposalStatus.Appended, three[1].Proposals.Single().Status);
    }

    [Fact]
    public void A_pause_of_the_leader_does_not_end_the_silence_of_a_voter()
    {
        var cluster = Running(size: 3);
        cluster.Isolate(2);
        cluster.Pass(_longSilence);
        cluster[1].Now += cluster[1].Raft.Options.ElectionTimeout.Ticks * 3 / 4;
        cluster[1].Step(Input.TimePassed);
        Assert.Contains(cluster[1].Notices, notice => notice.Kind == NoticeKind.LoopLate);

        var refused = cluster.Propose(1, (Remove, 3));

        Assert.Equal(ProposalStatus.Refused, refused.Status);
        Assert.StartsWith("node 2 has not answered for 3.", refused.Reason, StringComparison.Ordinal);
    }

    /// <summary>A real event loop handles its input before it fires its timers.</summary>
    [Fact]
    public void A_pause_is_left_out_only_once_if_several_turns_precede_the_timer()
    {
        var cluster = Running(size: 3);
        cluster.Isolate(2);
        cluster.Pass(_longSilence);
        var leader = cluster[1];
        leader.Now += _longSilence.Ticks;
        for (var turn = 0; turn < 3; turn++, leader.Now++)
            leader.Step(Input.BatchEnd);
        leader.Step(Input.TimePassed);

        var refused = cluster.Propose(1, (Remove, 3));

        Assert.Equal(ProposalStatus.Refused, refused.Status);
        Assert.StartsWith("node 2 has not answered for 3.", refused.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_voter_that_never_answered_at_its_new_address_counts_as_dead()
    {
        var cluster = Running(size: 3);
        Assert.Null(cluster.Change(1, (Move, 2)));
        cluster.Heartbeat(1);
        cluster.Isolate(2);
        cluster.Pass(_longSilence);

        cluster[1].Proposals.Clear();
        cluster[1].Step(Input.ChangeMembership(1, [new(Move, Id(3), "elsewhere")]));

        Assert.Equal(
            "node 2 has not answered for 3.2 s and node 3 has not answered at its new address; "
            + "without them the new configuration has no majority",
            cluster[1].Proposals.Single().Reason);
    }

    [Fact]
    public void A_leader_refuses_to_promote_a_learner_that_never_answers()
    {
        var cluster = Running(size: 3);
        Assert.Null(cluster.Change(1, (AddLearner, 4)));
        cluster.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(ProposalStatus.Busy, cluster.Propose(1, (Promote, 4)).Status);

        cluster.Pass(TimeSpan.FromSeconds(3));

        var refused = cluster.Propose(1, (Promote, 4));
        Assert.Equal(
            (ProposalStatus.Refused, "node 4 has not answered for 4.0 s"), (refused.Status, refused.Reason));
    }

    /// <summary>All clusters of three to five voters, all dead minorities, all changes of one or two voters.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void A_cluster_survives_every_change_that_its_leader_accepts(int size)
    {
        var (accepted, refused) = (0, 0);
        var minorities = Subsets(size).Where(some => !some.Contains(1) && 2 * some.Length < size);
        foreach (var dead in minorities)
        {
            foreach (var leaving in Subsets(size).Where(leaving => leaving.Length is 1 or 2))
            {
                var cluster = Running(size);
                cluster.Isolate(dead);
                cluster.Pass(_longSilence);
                var reason = cluster.Change(1, [.. leaving.Select(id => (Remove, id))]);
                int[] left = [.. Enumerable.Range(1, size).Except(leaving)];
                var hasMajority = left.Except(dead).Count() > left.Length / 2;
                Assert.True(
                    hasMajority == reason is null,
                    $"{string.Join(' ', dead)} dead, {string.Join(' ', leaving)} leave: {reason}");
                if (reason is not null)
                {
                    refused++;
                    continue;
                }

                accepted++;
                cluster.Pass(_longSilence);
                Assert.Contains(left.Except(dead), id => cluster[id].Raft is { Role: Role.Leader } leader
                    && leader.CommitIndex == leader.LastIndex && !leader.Configuration.IsJoint);
            }
        }

        Assert.True(accepted > 0 && refused > 0);
    }

    /// <summary>A cluster with equal clocks, led by server 1.</summary>
    private static TestCluster Running(int size)
    {
        var cluster = TestCluster.Founded(size);
        SetClocks(cluster, size, leader: 1);
        return cluster;
    }

    private static void SetClocks(TestCluster cluster, int size, int leader)
    {
        for (var id = 1; id <= size; id++)
            cluster[id].Now = cluster[leader].Now;
        cluster.Heartbeat(leader);
    }

    private static IEnumerable<int[]> Subsets(int size) =>
        Enumerable.Range(0, 1 << size).Select(
            bits => Enumerable.Range(1, size).Where(id => (bits >> (id - 1) & 1) == 1).ToArray());
}
