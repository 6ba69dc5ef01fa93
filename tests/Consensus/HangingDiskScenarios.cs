using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A disk on which writes neither complete nor fail.</summary>
public sealed class HangingDiskScenarios
{
    private static readonly TimeSpan _electionTimeout = new RaftOptions { Id = Id(1) }.ElectionTimeout;

    [Fact]
    public void A_leader_with_a_hanging_disk_hands_over()
    {
        var cluster = Led();
        cluster[1].AutoPersist = false;

        cluster.Propose(1, "a");
        Assert.Equal((new LogIndex(2), new LogIndex(1)), (cluster[1].Raft.CommitIndex, cluster[1].Raft.DurableIndex));
        cluster.Pass(4 * _electionTimeout);

        Assert.Equal(Role.Follower, cluster[1].Raft.Role);
        var leader = cluster[1].Raft.Leader;
        Assert.Equal(Role.Leader, cluster[leader.Value].Raft.Role);
        Assert.Equal(new Notice(NoticeKind.DiskHangs, leader, cluster[1].Notices[0].Value), cluster[1].Notices[0]);
        Assert.Equal(new Notice(NoticeKind.Transferred, leader, 0), cluster[1].Notices[1]);
        cluster.Propose(leader.Value, "b");
        Assert.Equal(new LogIndex(4), cluster[leader.Value].Raft.CommitIndex);
    }

    [Fact]
    public void A_leader_with_a_hanging_disk_steps_down_if_nobody_takes_over()
    {
        var cluster = Led();
        cluster.Lose = message => message.Kind is MessageKind.TimeoutNow or MessageKind.RequestVote;
        cluster[1].AutoPersist = false;

        cluster.Propose(1, "a");
        cluster.Pass(20 * _electionTimeout);

        Assert.Equal((Role.Follower, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
        cluster[1].AutoPersist = true;
        cluster[1].Persist();
        cluster[1].Elapse();
        Assert.Equal(Role.PreCandidate, cluster[1].Raft.Role);
    }

    [Fact]
    public void A_leader_keeps_leading_if_all_disks_hang_and_recover()
    {
        var cluster = Led();
        for (var id = 1; id <= 3; id++)
            cluster[id].AutoPersist = false;

        cluster.Propose(1, "a");
        cluster.Pass(20 * _electionTimeout);
        Assert.Equal((Role.Leader, new LogIndex(1)), (cluster[1].Raft.Role, cluster[1].Raft.CommitIndex));

        for (var id = 1; id <= 3; id++)
            cluster[id].Persist();
        cluster.Run();
        Assert.Equal((Role.Leader, new LogIndex(2)), (cluster[1].Raft.Role, cluster[1].Raft.CommitIndex));
    }

    [Fact]
    public void An_always_slow_disk_does_not_cost_a_server_its_leadership()
    {
        var cluster = Led();
        cluster[1].AutoPersist = false;
        for (var write = 0; write < 30; write++)
        {
            cluster.Propose(1, "a");
            // Each write takes longer than the one before. The last ones take more than ten election time-outs.
            cluster.Pass(write * 0.4 * _electionTimeout);
            cluster[1].Persist();
            cluster.Run();
        }

        Assert.Equal((Role.Leader, new Term(1)), (cluster[1].Raft.Role, cluster[1].Raft.Term));
    }

    [Fact]
    public void A_disk_that_hangs_after_many_quick_writes_is_noticed()
    {
        var cluster = Led();
        cluster[1].AutoPersist = false;
        for (var write = 0; write < 200; write++)
        {
            cluster.Propose(1, "a");
            cluster.Pass(TimeSpan.FromMilliseconds(1));
            cluster[1].Persist();
            cluster.Run();
        }

        cluster.Propose(1, "a");
        cluster.Pass(4 * _electionTimeout);

        Assert.Equal(Role.Follower, cluster[1].Raft.Role);
    }

    [Fact]
    public void A_leader_does_not_blame_its_disk_after_a_process_pause()
    {
        var cluster = Led(checkQuorum: false);
        cluster[1].AutoPersist = false;
        cluster.Propose(1, "a");

        cluster[1].Now += 100 * _electionTimeout.Ticks;
        cluster[1].Step(Input.TimePassed);

        Assert.Equal(NodeId.None, cluster[1].Raft.Successor);
        Assert.Equal([NoticeKind.LoopLate], cluster[1].Notices.Select(notice => notice.Kind).Distinct());
    }

    private static TestCluster Led(bool checkQuorum = true)
    {
        var cluster = TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = checkQuorum });
        cluster.Pass(TimeSpan.FromSeconds(1));
        cluster.Heartbeat(1);
        for (var id = 1; id <= 3; id++)
            cluster[id].Notices.Clear();
        return cluster;
    }
}
