using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A priority, or a longer timeout, only delays an election.</summary>
public sealed class PriorityScenarios
{
    private static readonly TimeSpan _timeout = new RaftOptions { Id = Id(1) }.ElectionTimeout;

    /// <summary>n4 replaces n2 while n3 is cut off. n3 then raises its term all the time, and never asks n4.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(5, 1)]
    [InlineData(RaftOptions.HighestPriority, 4)]
    public void A_voter_is_elected_although_a_stale_one_stands_more_often(int priority, int timeoutFactor)
    {
        var cluster = TestCluster.Founded(3, spare: 1);
        cluster.Replace(4, new TestServer(4, 0, configure: options => options with
        {
            ElectionPriority = priority,
            ElectionTimeout = _timeout * timeoutFactor,
        }));
        cluster.Isolate(3);
        Assert.Null(cluster.Change(1, (MemberChangeKind.AddLearner, 4)));
        cluster.Heartbeat(1);
        Assert.Null(cluster.Change(1, (MemberChangeKind.Promote, 4), (MemberChangeKind.Remove, 2)));
        cluster.Isolate(1, 2);

        cluster.Pass(15 * _timeout);

        Assert.Equal(Id(4), cluster[3].Raft.Leader);
    }

    /// <summary>n1 reaches only n2. It gets that vote in each term, which restarts the timer of n2.</summary>
    [Fact]
    public void A_preferred_server_that_cannot_win_does_not_keep_another_from_standing()
    {
        var voter = new TestServer(2, 5, configure: options => options with { ElectionPriority = 5 });

        for (var term = 1; term <= 2; term++)
            voter.Receive(new Message(Id(1), Id(2), new(term), 1, new RequestVote(LogIndex.Zero, Term.Zero)));

        Assert.Equal(voter.Now + _timeout.Ticks, voter.Raft.ElectionDeadline);
    }

    [Fact]
    public void The_priority_counts_in_the_first_election_after_each_leader()
    {
        var voter = new TestServer(2, 3, configure: options => options with { ElectionPriority = 5 });
        for (var failed = 0; failed < 3; failed++)
            voter.Elapse();

        voter.Receive(new Message(Id(1), Id(2), new(7), 1, default(AppendEntries)));
        Assert.Equal(voter.Now + (6 * _timeout.Ticks), voter.Raft.ElectionDeadline);
        voter.Receive(new Message(Id(3), Id(2), new(8), 1, new RequestVote(LogIndex.Zero, Term.Zero)));
        Assert.Equal(voter.Now + (6 * _timeout.Ticks), voter.Raft.ElectionDeadline);
    }
}
