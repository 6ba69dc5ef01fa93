using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Elections in which a flush takes longer than the election timeout.</summary>
public sealed class SlowElectionScenarios
{
    private static readonly TimeSpan _flush = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData(3, new[] { 1, 2 })]
    [InlineData(3, new[] { 2 })]
    [InlineData(5, new[] { 3, 4 })]
    public void One_term_is_enough_while_a_server_is_down(int size, int[] slow)
    {
        var cluster = TestCluster.Of(size, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Isolate(size);
        Array.ForEach(slow, id => cluster[id].AutoPersist = false);

        for (var flushes = 0; flushes < 5; flushes++)
        {
            cluster.Pass(_flush);
            Array.ForEach(slow, id => cluster[id].Persist());
            cluster.Run();
        }

        var leader = cluster[1].Raft;
        Assert.Equal((Role.Leader, new Term(1), new LogIndex(1)), (leader.Role, leader.Term, leader.CommitIndex));
    }

    [Fact]
    public void The_pre_vote_of_the_first_slow_voter_does_not_waste_the_vote_of_the_second()
    {
        var cluster = TestCluster.Of(5, options => options with { PreVote = true, CheckQuorum = true });
        cluster[3].AutoPersist = cluster[4].AutoPersist = false;
        // Server 2 only grants pre-votes, as a rival does.
        cluster.Lose = message => message.From == Id(5)
            || (message.From == Id(2) && message.Kind != MessageKind.PreVoteReply);
        cluster.Pass(_flush);

        cluster[3].Persist();
        cluster.Pass(2 * cluster[1].Options.HeartbeatInterval);
        cluster[4].Persist();
        cluster.Run();

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
    }

    [Fact]
    public void The_wait_grows_with_slow_flushes_but_not_with_one_hang_or_with_lost_elections()
    {
        var server = new TestServer(1, 3) { AutoPersist = false };
        var timeout = server.Options.ElectionTimeout;

        Assert.Equal(timeout, WaitAfterVote(_flush));
        Assert.InRange(WaitAfterVote(_flush), 2 * _flush, 5 * _flush);
        for (var elections = 0; elections < 20; elections++)
            Assert.Equal(timeout, WaitAfterVote(TimeSpan.Zero));

        TimeSpan WaitAfterVote(TimeSpan flush)
        {
            server.Elapse();
            new TestCluster(server).Pass(flush);
            server.Persist();
            return TimeSpan.FromTicks(server.Raft.ElectionDeadline - server.Now);
        }
    }

    [Fact]
    public void Rivals_with_equal_timeouts_stand_more_than_a_flush_apart_after_a_split_vote()
    {
        TestServer[] rivals = [new(1, 2) { AutoPersist = false }, new(2, 2) { AutoPersist = false }];
        var cluster = new TestCluster(rivals);

        // A disk counts as slow from its second flush.
        for (var flushes = 0; flushes < 2; flushes++)
        {
            Array.ForEach(rivals, rival => rival.Elapse());
            cluster.Pass(_flush);
            Array.ForEach(rivals, rival => rival.Persist());
            cluster.Run();
        }

        var lead = TimeSpan.FromTicks(cluster[2].Raft.ElectionDeadline - cluster[1].Raft.ElectionDeadline);
        Assert.InRange(lead, 2 * _flush, 5 * _flush);
    }

    [Fact]
    public void A_repeated_vote_does_not_elect_a_leader_again_that_has_stepped_down()
    {
        var cluster = TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = true });
        var delivered = new List<Message>();
        cluster.Lose = message =>
        {
            delivered.Add(message);
            return false;
        };
        cluster.Pass(TimeSpan.FromSeconds(1));
        cluster.Isolate(1);
        cluster.Pass(TimeSpan.FromSeconds(1));

        cluster[1].Receive(delivered.First(message => message.Kind == MessageKind.VoteReply && message.To == Id(1)));

        Assert.Equal(Role.PreCandidate, cluster[1].Raft.Role);
    }
}
