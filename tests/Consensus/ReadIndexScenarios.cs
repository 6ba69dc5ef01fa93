using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Dissertation §6.4, after etcd's TestReadOnly tests.</summary>
public sealed class ReadIndexScenarios
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    /// <summary>A leader must confirm that it still leads.</summary>
    [Fact]
    public void A_leader_answers_a_read_after_a_quorum_has_confirmed_it()
    {
        var cluster = Ready(3);
        var leader = cluster[1];
        leader.Propose("a");
        cluster.Run();

        leader.Step(Input.Read(7, byLease: false));
        Assert.Empty(leader.Reads);
        cluster.Run();

        Assert.Equal(new ReadResult(7, ReadStatus.Ready, new(2)), Assert.Single(leader.Reads));
        Assert.Equal(new(2), leader.Raft.LastIndex);
    }

    /// <summary>An answer to an earlier round proves nothing about now.</summary>
    [Fact]
    public void Replies_to_rounds_before_the_read_do_not_count()
    {
        var (leader, _) = Elected();
        leader.Elapse();
        var before = leader.Take();
        leader.Step(Input.Read(1, byLease: false));
        var after = leader.Take();

        leader.Acknowledge(before[0]);
        leader.Acknowledge(before[1]);
        Assert.Empty(leader.Reads);
        leader.Acknowledge(after[0]);
        Assert.Single(leader.Reads);
    }

    [Fact]
    public void A_read_shares_a_heartbeat_round_that_is_due_anyway()
    {
        var (leader, _) = Elected();
        leader.Now = leader.Raft.NextDeadline;
        leader.Step(Input.TimePassed, Input.Read(1, byLease: false));
        var sent = leader.Take();

        Assert.Equal(2, sent.Count);
        leader.Acknowledge(sent[0]);
        Assert.Single(leader.Reads);
    }

    /// <summary>etcd: TestReadOnlyForNewLeader.</summary>
    [Fact]
    public void A_read_needs_a_committed_entry_of_the_current_term()
    {
        var leader = new TestServer(1, 3, Recovered(1, Entries(1)));
        leader.Elect();
        var first = leader.Take();
        leader.Step(Input.Read(1, byLease: false));
        leader.Elapse();
        // The followers confirm the leader, but do not have the first entry of its term yet.
        foreach (var beat in first.Concat(leader.Take()))
            leader.Receive(new Message(beat.To, Id(1), beat.Term, beat.Number,
                new AppendReply(true, new(1), default, beat.AppendEntries.Round)));
        Assert.Empty(leader.Reads);

        var append = leader.Take().Last(message => message.AppendEntries.Entries.Length > 0);
        leader.Acknowledge(append);
        leader.Acknowledge(leader.Take()[0]);

        Assert.Equal(new ReadResult(1, ReadStatus.Ready, new(2)), Assert.Single(leader.Reads));
    }

    [Fact]
    public void Reads_that_arrive_during_a_round_share_the_next_one()
    {
        var (leader, _) = Elected();
        leader.Step(Input.Read(1, byLease: false));
        var first = leader.Take();
        for (var number = 2; number <= 100; number++)
            leader.Step(Input.Read(number, byLease: false));
        Assert.Empty(leader.Take());

        leader.Acknowledge(first[0]);
        Assert.Equal([1L], leader.Reads.Select(read => read.ReadNumber));
        var second = leader.Take();
        Assert.Equal(2, second.Count);
        leader.Acknowledge(second[1]);
        Assert.Equal(Enumerable.Range(1, 100).Select(number => (long)number), leader.Reads.Select(r => r.ReadNumber));
    }

    /// <summary>A lost answer in the middle.</summary>
    [Fact]
    public void A_reply_to_a_later_round_also_confirms_earlier_ones()
    {
        var (leader, _) = Elected();
        leader.Step(Input.Read(1, byLease: false));
        leader.Take();
        leader.Elapse();
        leader.Step(Input.Read(2, byLease: false));
        leader.Elapse();
        var last = leader.Take()[^1];

        leader.Acknowledge(last);

        Assert.Equal([1L, 2L], leader.Reads.Select(read => read.ReadNumber));
    }

    [Fact]
    public void A_membership_change_can_complete_the_quorum_of_a_waiting_read()
    {
        var leader = new TestServer(1, 2);
        leader.Elect();
        leader.Acknowledge(leader.Take()[^1]);
        leader.Step(Input.ChangeMembership(1, [new(MemberChangeKind.Demote, Id(2))]));
        var joint = leader.Take()[^1];
        leader.Step(Input.Read(7, byLease: false));
        Assert.Empty(leader.Reads);

        // This reply is to a round from before the read. But now the leader is the only voter, so it needs no reply.
        leader.Acknowledge(joint);

        Assert.Equal("(n1) learners n2", $"{leader.Raft.Configuration}");
        Assert.Single(leader.Reads);
    }

    [Fact]
    public void A_single_server_answers_reads_after_a_commit_in_its_term()
    {
        var server = new TestServer(1, 1, Recovered(3, Entries(1, 3))) { AutoPersist = false };
        server.Elapse();
        server.Persist();
        server.Step(Input.Read(1, byLease: false));
        Assert.Equal(new ReadResult(1, ReadStatus.Ready, new(3)), Assert.Single(server.Reads));

        server = new TestServer(1, 1, Recovered(3, Entries(1, 3))) { AutoPersist = false };
        server.Elapse();
        server.PersistFirst(1);
        Assert.Equal(Role.Leader, server.Raft.Role);
        server.Step(Input.Read(1, byLease: false));
        Assert.Empty(server.Reads);
        server.Persist();
        server.Step();
        Assert.Equal(new ReadResult(1, ReadStatus.Ready, new(3)), Assert.Single(server.Reads));
    }

    [Fact]
    public void A_server_without_a_leader_refuses_reads_at_once()
    {
        var server = new TestServer(1, 3);
        server.Step(Input.Read(1, byLease: false));
        Assert.Equal(ReadStatus.NoLeader, Assert.Single(server.Reads).Status);

        var (leader, _) = Elected();
        leader.Step(Input.Read(1, byLease: false));
        leader.Receive(new Message(Id(2), Id(1), new(9), 0, new AppendReply(false, default, default)));
        Assert.Equal(ReadStatus.NoLeader, Assert.Single(leader.Reads).Status);
    }

    /// <summary>etcd: TestReadOnlyOptionSafe, on each server.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_follower_asks_its_leader_for_the_read_index(int reader)
    {
        var cluster = Ready(3);
        cluster[1].Propose("a", "b");
        cluster.Run();

        cluster[reader].Step(Input.Read(5, byLease: false), Input.Read(6, byLease: false));
        cluster.Run();

        Assert.Equal(
            [new ReadResult(5, ReadStatus.Ready, new(3)), new ReadResult(6, ReadStatus.Ready, new(3))],
            cluster[reader].Reads);
    }

    [Fact]
    public void A_read_index_reply_also_advances_the_commit_index()
    {
        var cluster = Ready(3);
        cluster[1].Propose("a", "b");
        cluster.Run();
        Assert.Equal(new LogIndex(1), cluster[2].Raft.CommitIndex);

        // The round of the read also contains the commit index. A follower that misses the round has only the answer.
        cluster.Lose = message => message.Kind == MessageKind.AppendEntries && message.To == Id(2);
        cluster[2].Step(Input.Read(5, byLease: false));
        cluster.Run();

        Assert.Equal(new ReadResult(5, ReadStatus.Ready, new(3)), Assert.Single(cluster[2].Reads));
        Assert.Equal(new LogIndex(3), cluster[2].Raft.CommitIndex);
    }

    [Fact]
    public void A_read_index_reply_commits_only_entries_known_to_match()
    {
        var server = new TestServer(2, 3, Recovered(3, Entries(1, 3, 3)));
        // Only the first entry matches. The others come from a deposed leader.
        server.Receive(new Message(Id(1), Id(2), new(4), 1, new AppendEntries(new(1), new(1), new(1), default, 1)));
        server.Step(Input.Read(5, byLease: false));
        var asked = server.Take().Single(message => message.Kind == MessageKind.ReadIndex);

        server.Receive(new Message(Id(1), Id(2), new(4), asked.Number, new ReadIndexReply(new(3))));

        Assert.Equal(new LogIndex(1), server.Raft.CommitIndex);
    }

    /// <summary>The leader that is asked confirms that it leads.</summary>
    [Fact]
    public void A_follower_that_is_isolated_with_its_leader_gets_no_reply()
    {
        var cluster = Ready(5);
        cluster.Lose = message => (message.From.Value <= 2) != (message.To.Value <= 2);
        cluster[2].Step(Input.Read(1, byLease: false));
        cluster.Run();
        Assert.Empty(cluster[2].Reads);

        cluster.Pass(_timeout * 4);

        Assert.Equal(ReadStatus.NoLeader, Assert.Single(cluster[2].Reads).Status);
        Assert.Single([3, 4, 5], id => cluster[id].Raft.Role == Role.Leader);
    }

    [Fact]
    public void A_follower_repeats_its_read_request_after_a_lost_message()
    {
        var cluster = Ready(3);
        var lost = 0;
        cluster.Lose = message =>
            message.Kind is MessageKind.ReadIndex or MessageKind.ReadIndexReply && ++lost is 1 or 3;
        cluster[2].Step(Input.Read(1, byLease: false));
        cluster.Run();
        Assert.Empty(cluster[2].Reads);

        cluster.Pass(_timeout * 2);

        Assert.Equal(ReadStatus.Ready, Assert.Single(cluster[2].Reads).Status);
    }

    [Fact]
    public void A_server_that_does_not_lead_refuses_read_requests_of_followers()
    {
        var server = new TestServer(1, 3, Recovered(4));
        server.Receive(new Message(Id(2), Id(1), new(4), 5, new ReadIndex(false)));
        Assert.Equal(LogIndex.Zero, Assert.Single(server.Take()).ReadIndexReply.Index);

        var follower = new TestServer(1, 3);
        follower.Receive(new Message(Id(2), Id(1), new(4), 1, new AppendEntries(default, default, default, default)));
        follower.Step(Input.Read(3, byLease: false));
        var question = follower.Take()[^1];
        follower.Receive(new Message(Id(2), Id(1), new(4), question.Number, new ReadIndexReply(LogIndex.Zero)));
        Assert.Equal(ReadStatus.NoLeader, Assert.Single(follower.Reads).Status);
    }

    /// <summary>Seed 1938 of a sweep: a leader lost its disk, and a follower still sent it a read.</summary>
    [Fact]
    public void A_refused_read_waits_until_the_new_term_is_durable()
    {
        var server = new TestServer(1, 3) { AutoPersist = false };

        server.Receive(new Message(Id(2), Id(1), new(4), 4, new AppendEntries(default, default, default, default)));
        server.Receive(new Message(Id(2), Id(1), new(4), 5, new ReadIndex(false)));

        Assert.Empty(server.Take());
        server.Persist();
        Assert.All(server.Take(), message => Assert.Equal(new(4), message.Term));
    }

    /// <summary>An answer to an earlier incarnation does not confirm later reads.</summary>
    [Theory]
    [InlineData(3, 8)]
    [InlineData(8, 3)]
    public void A_restarted_follower_ignores_replies_to_its_earlier_requests(int drawnBefore, int drawnNow)
    {
        var (before, early) = Asking(drawnBefore);
        var (now, late) = Asking(drawnNow);
        Assert.NotEqual(early.Number, late.Number);

        now.Receive(new Message(Id(2), Id(1), new(4), early.Number, new ReadIndexReply(new(5))));
        Assert.Empty(now.Reads);
        now.Receive(new Message(Id(2), Id(1), new(4), late.Number, new ReadIndexReply(new(9))));
        Assert.Equal(new ReadResult(3, ReadStatus.Ready, new(9)), Assert.Single(now.Reads));
        Assert.Empty(before.Reads);

        static (TestServer Follower, Message Question) Asking(int drawn)
        {
            var follower = new TestServer(1, 3, random: _ => drawn);
            follower.Receive(
                new Message(Id(2), Id(1), new(4), 1, new AppendEntries(default, default, default, default)));
            follower.Step(Input.Read(3, byLease: false));
            return (follower, follower.Take()[^1]);
        }
    }

    [Fact]
    public void A_leader_refuses_reads_beyond_its_limit()
    {
        var leader = new TestServer(1, 3, configure: options => options with { MaxWaitingReads = 2 });
        leader.Elect();
        for (var number = 1; number <= 3; number++)
            leader.Step(Input.Read(number, byLease: false));
        Assert.Equal(new ReadResult(3, ReadStatus.Busy, default), Assert.Single(leader.Reads));
    }

    private static TestCluster Ready(int size)
    {
        var cluster = TestCluster.Of(size, PreVoteScenarios.Both);
        cluster.Pass(_timeout * 2);
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
        return cluster;
    }

    private static (TestServer Leader, IReadOnlyList<Message> Sent) Elected()
    {
        var leader = new TestServer(1, 3);
        leader.Elect();
        var sent = leader.Take();
        foreach (var append in sent)
            leader.Acknowledge(append);
        leader.Take();
        Assert.Equal(new(1), leader.Raft.CommitIndex);
        return (leader, sent);
    }
}
