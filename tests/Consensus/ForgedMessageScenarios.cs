using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>
/// Messages from an attacker that knows the cluster. None of them may stop a server or do lasting damage.
/// </summary>
public sealed class ForgedMessageScenarios
{
    private const long Absurd = long.MaxValue;

    public static TheoryData<MessageKind, int> KindsAndSenders()
    {
        var data = new TheoryData<MessageKind, int>();
        foreach (var kind in Enum.GetValues<MessageKind>())
        {
            data.Add(kind, 3);
            data.Add(kind, 99);
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(KindsAndSenders))]
    public void An_absurd_term_does_not_disturb_a_working_cluster(MessageKind kind, int sender)
    {
        var cluster = Working();

        foreach (var victim in new[] { 1, 2 })
            cluster[victim].Receive(Forged(kind, sender, victim, new Term(Absurd), index: 1, term: 1));
        cluster.Run();

        AssertWorks(cluster);
        Assert.Equal(new Term(1), cluster[1].Disk.Recover().HardState.Term);
        Assert.Equal(new Term(1), cluster[2].Disk.Recover().HardState.Term);
    }

    [Theory]
    [MemberData(nameof(KindsAndSenders))]
    public void Absurd_log_positions_do_not_stop_a_server(MessageKind kind, int sender)
    {
        (long, long)[] positions = [(Absurd - 2, 1), (1, Absurd), (Absurd - 2, Absurd), (0, 0), (1, 0), (1, 1)];
        foreach (var (index, term) in positions)
        {
            foreach (var messageTerm in new[] { 1, 2 })
            {
                var cluster = Working();
                foreach (var victim in new[] { 1, 2 })
                    cluster[victim].Receive(Forged(kind, sender, victim, new Term(messageTerm), index, term));
                cluster.Run();
                cluster.Pass(TimeSpan.FromSeconds(5));

                AssertWorks(cluster);
            }
        }
    }

    [Fact]
    public void A_reply_from_a_stranger_cannot_depose_the_leader()
    {
        var cluster = Working();
        foreach (var kind in new[]
            { MessageKind.VoteReply, MessageKind.AppendReply, MessageKind.SnapshotReply, MessageKind.PreVoteReply })
        {
            cluster[1].Receive(Forged(kind, 99, 1, new Term(2), index: 1, term: 1));
        }

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
    }

    [Theory]
    [InlineData(MessageKind.AppendEntries)]
    [InlineData(MessageKind.InstallSnapshot)]
    [InlineData(MessageKind.RequestVote)]
    public void A_stranger_cannot_depose_the_leader_of_a_working_cluster(MessageKind kind)
    {
        var cluster = Working();
        var last = cluster[1].Raft.LastIndex.Value;

        foreach (var victim in new[] { 1, 2, 3 })
            cluster[victim].Receive(Forged(kind, 99, victim, new Term(2), last, term: 1));
        cluster.Run();

        foreach (var victim in new[] { 1, 2, 3 })
        {
            var raft = cluster[victim].Raft;
            Assert.Equal((new Term(1), Id(1), last), (raft.Term, raft.Leader, raft.LastIndex.Value));
        }
    }

    [Fact]
    public void A_follower_accepts_an_unknown_leader_only_if_its_own_is_silent()
    {
        var cluster = Working();
        var server = cluster[3];
        var append = new Message(Id(7), Id(3), new(2), 1, new AppendEntries(default, default, default, default));
        server.Receive(append);
        Assert.Equal(Id(1), server.Raft.Leader);

        server.Now += server.Options.ElectionTimeout.Ticks;
        server.Receive(append);
        Assert.Equal((new Term(2), Id(7)), (server.Raft.Term, server.Raft.Leader));
    }

    [Fact]
    public void A_follower_without_a_leader_accepts_an_unknown_leader()
    {
        var server = new TestServer(1, 3);

        server.Receive(new Message(Id(7), Id(1), new(5), 1, new AppendEntries(default, default, default, default)));

        Assert.Equal((new Term(5), Id(7)), (server.Raft.Term, server.Raft.Leader));
    }

    [Fact]
    public void Votes_do_not_count_before_a_candidate_can_have_asked_for_them()
    {
        var candidate = new TestServer(1, 3) { AutoPersist = false };
        candidate.Elapse();

        foreach (var voter in new[] { 2, 3 })
        {
            for (var number = 0; number < 10; number++)
                candidate.Receive(new Message(Id(voter), Id(1), candidate.Raft.Term, number, new VoteReply(true)));
        }

        Assert.Equal(Role.Candidate, candidate.Raft.Role);

        candidate.Persist();
        foreach (var request in candidate.Take())
            candidate.Receive(new Message(request.To, Id(1), request.Term, request.Number, new VoteReply(true)));
        Assert.Equal(Role.Leader, candidate.Raft.Role);
    }

    [Fact]
    public void A_new_server_can_join_a_cluster_with_a_very_high_term()
    {
        var server = new TestServer(4, 0) { Now = TimeSpan.FromSeconds(1).Ticks };
        var term = new Term(5L << 32);

        for (var heartbeat = 0; heartbeat < 5; heartbeat++)
            server.Receive(new Message(Id(1), Id(4), term, 1, new AppendEntries(default, default, default, default)));

        Assert.Equal((term, Id(1)), (server.Raft.Term, server.Raft.Leader));
    }

    [Fact]
    public void A_server_can_start_on_a_log_with_a_very_high_term()
    {
        var server = new TestServer(1, 1, Recovered(Absurd / 2, Entries(1, Absurd / 2)));
        server.Elapse();
        Assert.Equal((Role.Leader, new LogIndex(3)), (server.Raft.Role, server.Raft.CommitIndex));
    }

    [Fact]
    public void A_new_leader_cannot_answer_a_read_that_was_sent_to_the_former_one()
    {
        var follower = Working()[3];
        follower.Step(Input.Read(7, byLease: false));
        var request = Assert.Single(follower.Take());
        var append = new AppendEntries(default, default, default, default);

        follower.Step(
            Input.Received(new Message(Id(2), Id(3), new(2), 1, append)),
            Input.Received(new Message(Id(2), Id(3), new(2), request.Number, new ReadIndexReply(new(1)))));

        Assert.Equal(ReadStatus.NoLeader, Assert.Single(follower.Reads).Status);
    }

    private static TestCluster Working()
    {
        var cluster = TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Pass(TimeSpan.FromSeconds(1));
        cluster.Propose(1, "a", "b");
        cluster.Heartbeat(1);
        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
        return cluster;
    }

    private static void AssertWorks(TestCluster cluster)
    {
        cluster.Pass(TimeSpan.FromSeconds(5));
        var leader = Enumerable.Range(1, 3).Single(id => cluster[id].Raft.Role == Role.Leader);
        Assert.InRange(cluster[leader].Raft.Term.Value, 1, 10);
        var commit = cluster[leader].Raft.CommitIndex;
        cluster.Propose(leader, "c");
        cluster.Heartbeat(leader);
        Assert.True(cluster[leader].Raft.CommitIndex > commit);
        Assert.InRange(cluster[leader].Raft.CommitIndex.Value, 4, 20);
    }

    private static Message Forged(MessageKind kind, int from, int to, Term messageTerm, long index, long term)
    {
        var (sender, receiver, position) = (Id(from), Id(to), new SnapshotId(new(index), new(term)));
        LogEntry[] entries = [new(new(index + 1), new(term), EntryKind.Command, new byte[8])];
        return kind switch
        {
            MessageKind.RequestVote =>
                new(sender, receiver, messageTerm, 1, new RequestVote(position.Index, position.Term, IsTransfer: true)),
            MessageKind.VoteReply => new(sender, receiver, messageTerm, 1, new VoteReply(true)),
            MessageKind.AppendEntries => new(
                sender, receiver, messageTerm, 1,
                new AppendEntries(position.Index, position.Term, new(Absurd), entries, Absurd)),
            MessageKind.AppendReply => new(
                sender, receiver, messageTerm, 1, new AppendReply(index % 2 == 1, position.Index, position.Term)),
            MessageKind.InstallSnapshot => new(
                sender, receiver, messageTerm, 1, new InstallSnapshot(position, 0, Absurd, new byte[1], Voters(3))),
            MessageKind.SnapshotReply =>
                new(sender, receiver, messageTerm, 1, new SnapshotReply(position, Absurd, Installed: true)),
            MessageKind.PreVote => new(sender, receiver, messageTerm, 1, new PreVote(position.Index, position.Term)),
            MessageKind.PreVoteReply => new(sender, receiver, messageTerm, 1, new PreVoteReply(true)),
            MessageKind.ReadIndex => new(sender, receiver, messageTerm, Absurd, new ReadIndex(false)),
            MessageKind.ReadIndexReply =>
                new(sender, receiver, messageTerm, Absurd, new ReadIndexReply(position.Index)),
            _ => new(sender, receiver, messageTerm, 1, default(TimeoutNow)),
        };
    }
}
