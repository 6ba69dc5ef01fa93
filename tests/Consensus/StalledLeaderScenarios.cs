using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Server 1 leads and has a quorum that answers, but needs a hanging disk to commit.</summary>
public sealed class StalledLeaderScenarios
{
    private static readonly TimeSpan _timeout = new RaftOptions { Id = Id(1) }.ElectionTimeout;

    [Theory]
    [InlineData(3, new[] { 1 }, new[] { 3 })]
    [InlineData(5, new[] { 2 }, new[] { 4, 5 })]
    [InlineData(7, new[] { 2, 3 }, new[] { 5, 6, 7 })]
    [InlineData(7, new[] { 2 }, new[] { 5, 6, 7 })]
    public void A_healthy_majority_replaces_the_leader(int size, int[] hanging, int[] cutOff)
    {
        var cluster = Led(size, hanging);
        CutFromLeader(cluster, cutOff);

        cluster.Propose(1, "a");
        cluster.Pass(7 * _timeout);

        var leader = cluster[size].Raft.Leader.Value;
        Assert.DoesNotContain(leader, (int[])[0, 1, .. hanging]);
        cluster.Propose(leader, "b");
        Assert.Equal(cluster[leader].Raft.LastIndex, cluster[leader].Raft.CommitIndex);
    }

    [Fact]
    public void A_follower_says_why_it_leaves_and_keeps_its_promise()
    {
        var cluster = Stalled();

        PassUntilLeft(cluster);

        var notice = Assert.Single(cluster[3].Notices);
        Assert.Equal((NoticeKind.LeaderStalled, Id(1)), (notice.Kind, notice.Peer));
        Assert.InRange(notice.Value, 3 * _timeout.Ticks, 4 * _timeout.Ticks);
        Assert.True(cluster[3].Raft.IgnoresCandidates(cluster[3].Now));
        Assert.Equal(Role.Follower, cluster[3].Raft.Role);
    }

    [Fact]
    public void A_follower_returns_as_soon_as_the_leader_commits_again()
    {
        var cluster = Stalled();
        PassUntilLeft(cluster);

        cluster[2].Persist();
        cluster.Run();
        cluster.Heartbeat(1);

        Assert.Equal((Id(1), new LogIndex(2)), (cluster[3].Raft.Leader, cluster[3].Raft.CommitIndex));
    }

    [Fact]
    public void The_leader_stays_for_reads_if_no_other_voter_is_alive()
    {
        var cluster = Led(5, hanging: [2]);
        cluster.Isolate(4, 5);

        cluster.Propose(1, "a");
        cluster.Pass(20 * _timeout);

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
        Assert.Empty(cluster[3].Notices);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void A_leader_with_lost_links_stays_while_it_is_idle_or_commits(int writes)
    {
        var cluster = Led(5, hanging: [2]);
        CutFromLeader(cluster, 4, 5);

        for (var step = 0; step < 30; step++)
        {
            if (step < writes)
                cluster.Propose(1, "a");
            cluster.Pass(2 * _timeout);
            cluster[2].Persist();
            cluster.Run();
        }

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
        Assert.Empty(cluster[3].Notices);
    }

    [Fact]
    public void Patience_doubles_after_a_leave_until_a_commit_is_quick()
    {
        var watch = new CommitWatch(new RaftOptions { Id = Id(1) });
        var (term, commit, now) = (new Term(1), new LogIndex(1), 0L);

        Assert.Equal(3, TimeoutsUntilOverdue());
        watch.Leave(now);
        term = term.Next;
        Assert.Equal(6, TimeoutsUntilOverdue());
        commit = commit.Next;
        Assert.Equal(6, TimeoutsUntilOverdue());
        watch.Heard(term, commit = commit.Next, commit, now);
        commit = commit.Next;
        Assert.Equal(3, TimeoutsUntilOverdue());

        int TimeoutsUntilOverdue()
        {
            for (var timeouts = 0; ; timeouts++, now += _timeout.Ticks)
            {
                watch.Heard(term, commit, commit.Next, now);
                if (watch.IsOverdue(term, stretch: 1) || timeouts == 100)
                    return timeouts;
            }
        }
    }

    private static TestCluster Stalled()
    {
        var cluster = Led(5, hanging: [2]);
        CutFromLeader(cluster, 4, 5);
        cluster.Propose(1, "a");
        return cluster;
    }

    private static void PassUntilLeft(TestCluster cluster)
    {
        for (var step = 0; step < 100 && cluster[3].Raft.Leader != NodeId.None; step++)
            cluster.Pass(_timeout / 20);
    }

    private static void CutFromLeader(TestCluster cluster, params int[] ids) => cluster.Lose = message =>
        (message.From == Id(1) && ids.Contains(message.To.Value))
        || (message.To == Id(1) && ids.Contains(message.From.Value));

    private static TestCluster Led(int size, int[] hanging)
    {
        var cluster = TestCluster.Of(size, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Pass(TimeSpan.FromSeconds(1));
        cluster.Heartbeat(1);
        for (var id = 1; id <= size; id++)
        {
            cluster[id].Notices.Clear();
            cluster[id].AutoPersist = !hanging.Contains(id);
        }

        return cluster;
    }
}
