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

    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    public void The_leader_stays_for_reads_if_the_candidates_hear_nothing(int size, int hanging)
    {
        var cluster = Led(size, [hanging]);
        cluster.Lose = message => message.To.Value > (size / 2) + 1;

        cluster.Propose(1, "a");
        cluster.Pass(20 * _timeout);

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
    }

    [Fact]
    public void A_follower_that_leaves_stands_before_a_preferred_leader_does_so_again()
    {
        var cluster = Led(5, hanging: [], priorityOfOthers: 5);
        CutFromLeader(cluster, 4, 5);
        cluster.Pass(10 * _timeout);
        var isCut = cluster.Lose;
        // A full disk takes no entries, but still stores a vote.
        cluster.Lose = message => isCut(message)
            || message is { To.Value: 2, Kind: MessageKind.AppendEntries, AppendEntries.Entries.IsEmpty: false };

        cluster.Propose(1, "a");
        cluster.Pass(7 * _timeout);

        Assert.Equal((Role.Leader, new Term(2)), (cluster[3].Raft.Role, cluster[3].Raft.Term));
    }

    [Fact]
    public void Two_followers_that_must_both_leave_do_so_although_one_has_a_slow_disk()
    {
        var cluster = Led(7, hanging: [5]);
        for (var write = 0; write < 3; write++)
        {
            cluster.Propose(1, "slow");
            FlushSlowly();
        }

        Assert.Equal(2, cluster[5].Raft.DiskStretch);
        cluster[2].AutoPersist = cluster[3].AutoPersist = false;
        CutFromLeader(cluster, 6, 7);
        cluster.Propose(1, "a");
        for (var flush = 0; flush < 45; flush++)
            FlushSlowly();

        Assert.InRange(cluster[7].Raft.Leader.Value, 4, 7);

        void FlushSlowly()
        {
            cluster.Pass(_timeout / 3);
            cluster[5].Persist();
            cluster.Run();
        }
    }

    [Fact]
    public void Entries_that_arrive_one_by_one_over_a_narrow_link_show_no_stall()
    {
        var watch = new CommitWatch(new RaftOptions { Id = Id(1) });

        for (var entry = 2; entry < 60; entry++)
            watch.Heard(new Term(1), Heartbeat(commit: 1, round: 7), new LogIndex(entry), entry * _timeout.Ticks / 3);

        Assert.Equal(0, watch.Stall);
    }

    [Fact]
    public void The_successor_of_a_stalled_leader_gets_twice_the_time_until_a_commit_is_quick()
    {
        var watch = new CommitWatch(new RaftOptions { Id = Id(1) });
        var (term, commit, round) = (new Term(1), 1, 0);

        Assert.Equal(3, TimeoutsUntilOverdue());
        watch.Leave(Now());
        term = term.Next;
        Assert.Equal(6, TimeoutsUntilOverdue());
        commit++;
        Assert.Equal(6, TimeoutsUntilOverdue());
        commit++;
        Beat();
        commit++;
        Assert.Equal(3, TimeoutsUntilOverdue());

        long Now() => round * _timeout.Ticks / 4;

        void Beat() => watch.Heard(term, Heartbeat(commit, ++round), new LogIndex(commit + 1), Now());

        int TimeoutsUntilOverdue()
        {
            Beat();
            var beats = 0;
            for (; beats < 400 && !watch.IsOverdue(term, stretch: 1); beats++)
                Beat();
            return beats / 4;
        }
    }

    private static AppendEntries Heartbeat(int commit, long round) =>
        new(LogIndex.Zero, Term.Zero, new LogIndex(commit), default, round);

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

    private static TestCluster Led(int size, int[] hanging, int priorityOfOthers = RaftOptions.HighestPriority)
    {
        var cluster = TestCluster.Of(size, options => options with
        {
            PreVote = true,
            CheckQuorum = true,
            ElectionPriority = options.Id == Id(1) ? RaftOptions.HighestPriority : priorityOfOthers,
        });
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
