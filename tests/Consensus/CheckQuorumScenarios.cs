using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Dissertation §6.2 and §4.2.3, after etcd's checkquorum and prevote_checkquorum scripts.</summary>
public sealed class CheckQuorumScenarios
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    /// <summary>etcd: checkquorum, TestLeaderStepdownWhenQuorumLost.</summary>
    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    [InlineData(4, 1)]
    public void A_leader_steps_down_if_no_quorum_answers_for_a_time_out(int size, int hearing)
    {
        var cluster = TestCluster.Of(size, PreVoteScenarios.Both);
        cluster.Pass(_timeout * 2);
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
        var cut = Enumerable.Range(1 + hearing, size - hearing).ToArray();
        cluster.Lose = message => cut.Contains(message.From.Value) && message.To == Id(1);

        cluster.Pass(_timeout / 2);
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
        cluster.Pass(_timeout);

        Assert.NotEqual(Role.Leader, cluster[1].Raft.Role);
        Assert.Equal(new Term(1), cluster[1].Raft.Term);
    }

    /// <summary>Entries delay heartbeats, and a leader checks its quorum at a heartbeat.</summary>
    [Fact]
    public void An_isolated_leader_steps_down_even_if_commands_and_reads_continue()
    {
        var cluster = TestCluster.Of(3, PreVoteScenarios.Both);
        cluster.Pass(_timeout * 2);
        cluster.Isolate(1);

        for (var turn = 0; turn < 60; turn++)
        {
            cluster[1].Propose("x");
            cluster[1].Step(Input.Read(turn, byLease: false));
            cluster.Pass(_timeout / 30);
        }

        Assert.NotEqual(Role.Leader, cluster[1].Raft.Role);
        Assert.Contains(cluster[1].Reads, result => result is { ReadNumber: 0, Status: ReadStatus.NoLeader });
    }

    /// <summary>A follower answers entries when they are durable, and heartbeats at once.</summary>
    [Fact]
    public void A_leader_with_slow_followers_stays_leader_under_load()
    {
        var cluster = TestCluster.Of(3, PreVoteScenarios.Both);
        cluster.Pass(_timeout * 2);
        cluster[2].AutoPersist = cluster[3].AutoPersist = false;

        for (var turn = 0; turn < 60; turn++)
        {
            cluster[1].Propose("x");
            cluster.Run();
            cluster.Pass(_timeout / 30);
        }

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
    }

    /// <summary>etcd: TestLeaderStepdownWhenQuorumActive.</summary>
    [Fact]
    public void A_leader_with_a_quorum_stays_leader()
    {
        var cluster = TestCluster.Of(5, PreVoteScenarios.Both);
        cluster.Pass(_timeout * 2);
        cluster.Isolate(4, 5);
        cluster.Pass(_timeout * 50);
        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
    }

    [Fact]
    public void The_only_voter_stays_leader_if_its_learners_are_silent()
    {
        var alone = new Configuration([new(Id(1), "a", MemberRole.Voter), new(Id(2), "b", MemberRole.Learner)]);
        var server = new TestServer(
            1, 1, RecoveredState.Fresh with { Configuration = alone },
            configure: options => options with { CheckQuorum = true });
        server.Elect();

        for (var beat = 0; beat < 10; beat++)
            server.Elapse();

        Assert.Equal((Role.Leader, new Term(1)), (server.Raft.Role, server.Raft.Term));
    }

    [Fact]
    public void An_isolated_leader_stays_leader_without_CheckQuorum()
    {
        var cluster = TestCluster.Of(3, options => PreVoteScenarios.Both(options) with { CheckQuorum = false });
        cluster.Pass(_timeout * 2);
        cluster.Isolate(1);
        cluster.Pass(_timeout * 10);
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
    }

    /// <summary>A refusal also shows that the follower hears the leader.</summary>
    [Fact]
    public void A_rejected_append_counts_as_contact_with_the_follower()
    {
        var server = new TestServer(1, 2, configure: options => options with { CheckQuorum = true });
        server.Elect();
        var sent = server.Take();
        for (var beat = 0; beat < 20; beat++)
        {
            foreach (var append in sent)
                server.Receive(new Message(Id(2), Id(1), append.Term, append.Number,
                    new AppendReply(false, default, default, append.AppendEntries.Round)));
            server.Take();
            server.Elapse();
            sent = server.Take();
        }

        Assert.Equal(Role.Leader, server.Raft.Role);
    }

    /// <summary>Answers to old messages do not show that the follower still hears the leader.</summary>
    [Fact]
    public void Late_replies_do_not_keep_a_leader_in_office()
    {
        var server = new TestServer(1, 2, configure: options => options with { CheckQuorum = true });
        server.Elect();
        var first = Assert.Single(server.Take());
        for (var beat = 0; beat < 8 && server.Raft.Role == Role.Leader; beat++)
        {
            server.Elapse();
            server.Receive(new Message(Id(2), Id(1), first.Term, first.Number,
                new AppendReply(true, new(1), default, first.AppendEntries.Round)));
        }

        Assert.Equal(Role.Follower, server.Raft.Role);
    }

    /// <summary>etcd: TestLeaderSupersedingWithCheckQuorum, TestLeaderElectionWithCheckQuorum.</summary>
    [Theory]
    [InlineData(MessageKind.PreVote)]
    [InlineData(MessageKind.RequestVote)]
    public void A_follower_ignores_vote_requests_while_it_hears_the_leader(MessageKind kind)
    {
        var server = new TestServer(1, 3, configure: PreVoteScenarios.Both) { Now = 1000 };
        server.Receive(new Message(Id(2), Id(1), new(3), 1, new AppendEntries(default, default, default, default)));
        server.Take();

        server.Now += _timeout.Ticks - 1;
        server.Receive(Request(kind, term: 9));
        Assert.Empty(server.Take());
        Assert.Equal((new Term(3), Id(2)), (server.Raft.Term, server.Raft.Leader));

        server.Now++;
        server.Receive(Request(kind, term: 9));
        Assert.Single(server.Take());
    }

    /// <summary>
    /// Leases rely on the last contact with the leader, so a server must remember it when it learns a newer term.
    /// </summary>
    [Fact]
    public void A_follower_keeps_its_leader_after_a_reply_with_a_higher_term()
    {
        var server = new TestServer(1, 3, configure: PreVoteScenarios.Both);
        server.Receive(new Message(Id(2), Id(1), new(3), 1, new AppendEntries(default, default, default, default)));
        server.Receive(new Message(Id(3), Id(1), new(5), 0, new VoteReply(false)));
        Assert.Equal((new Term(5), NodeId.None), (server.Raft.Term, server.Raft.Leader));
        server.Take();

        server.Receive(Request(MessageKind.RequestVote, term: 6));

        Assert.Empty(server.Take());
        Assert.Equal(new Term(5), server.Raft.Term);
    }

    [Fact]
    public void A_leader_ignores_vote_requests_until_it_steps_down()
    {
        var server = new TestServer(1, 3, configure: options => options with { CheckQuorum = true });
        server.Elect();
        server.Take();
        server.Receive(Request(MessageKind.RequestVote, term: 9));
        Assert.Equal((Role.Leader, new Term(1)), (server.Raft.Role, server.Raft.Term));
        Assert.Empty(server.Take());
    }

    /// <summary>etcd: TestFreeStuckCandidateWithCheckQuorum.</summary>
    [Fact]
    public void A_candidate_with_a_higher_term_rejoins_after_the_next_append()
    {
        var cluster = TestCluster.Of(3, options => options with { CheckQuorum = true });
        cluster.Pass(_timeout * 2);
        cluster.Isolate(3);
        cluster.Pass(_timeout * 6);
        Assert.True(cluster[3].Raft.Term > new Term(2));
        cluster.Heal();

        cluster.Pass(_timeout * 6);

        Assert.Single([1, 2, 3], id => cluster[id].Raft.Role == Role.Leader);
        Assert.Single(Enumerable.Range(1, 3).Select(id => cluster[id].Raft.Term).Distinct());
    }

    private static Message Request(MessageKind kind, long term) => kind == MessageKind.PreVote
        ? new Message(Id(3), Id(1), new(term), 1, new PreVote(new(99), new(3)))
        : new Message(Id(3), Id(1), new(term), 1, new RequestVote(new(99), new(3)));
}
