using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A server reports why leadership changes and why a follower gets no entries.</summary>
public sealed class NoticeScenarios
{
    [Fact]
    public void A_leader_that_steps_down_reports_the_higher_term_and_its_sender()
    {
        var leader = new TestServer(1, 3);
        leader.Elect();
        leader.Notices.Clear();

        leader.Receive(new Message(Id(3), Id(1), new(7), 1, new RequestVote(new(9), new(6))));

        Assert.Equal([new Notice(NoticeKind.HigherTerm, Id(3), 7)], leader.Notices);
    }

    [Fact]
    public void A_server_reports_how_long_the_quorum_or_leader_was_silent()
    {
        var cluster = TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
        cluster.Isolate(1);
        cluster[1].Notices.Clear();
        cluster[2].Notices.Clear();

        cluster.Pass(TimeSpan.FromSeconds(2));

        var lost = Assert.Single(cluster[1].Notices, notice => notice.Kind == NoticeKind.QuorumLost);
        Assert.InRange(TimeSpan.FromTicks(lost.Value).TotalMilliseconds, 300, 400);
        var silent = Assert.Single(cluster[2].Notices, notice => notice.Kind == NoticeKind.LeaderSilent);
        Assert.Equal(Id(1), silent.Peer);
        Assert.InRange(TimeSpan.FromTicks(silent.Value).TotalMilliseconds, 300, 600);
    }

    [Fact]
    public void A_leader_reports_each_change_of_a_follower_once()
    {
        var cluster = TestCluster.Of(3);
        cluster.Elect(1);
        cluster.Isolate(3);
        cluster[1].Notices.Clear();
        for (var beat = 0; beat < 20; beat++)
            cluster.Heartbeat(1);
        cluster.Propose(1, "a", "b", "c");
        cluster[1].Apply();
        cluster[1].Step(Input.SnapshotTaken(new(new(4), new(1)), new(4)));
        cluster.Lose = message => message.Kind == MessageKind.InstallSnapshot;
        for (var beat = 0; beat < 3; beat++)
            cluster.Heartbeat(1);
        cluster.Heal();
        for (var beat = 0; beat < 20; beat++)
            cluster.Heartbeat(1);

        Assert.Equal(
            [NoticeKind.FollowerSilent, NoticeKind.FollowerNeedsSnapshot, NoticeKind.FollowerReplicates],
            cluster[1].Notices.Select(notice => notice.Kind));
        Assert.All(cluster[1].Notices, notice => Assert.Equal(Id(3), notice.Peer));
    }

    [Fact]
    public void A_successor_reports_the_transfer_and_every_server_counts_the_new_leader_once()
    {
        var cluster = TestCluster.Of(3);
        cluster.Elect(1);

        cluster[1].Step(Input.Transfer(1, Id(2)));
        cluster.Run();
        cluster.Heartbeat(2);

        Assert.Contains(new Notice(NoticeKind.ToldToStand, Id(1), 0), cluster[2].Notices);
        Assert.All([1, 2, 3], id => Assert.Equal(2, cluster[id].Raft.LeaderChanges));
    }

    [Fact]
    public void A_server_reports_an_absurd_term_as_a_refusal()
    {
        var server = new TestServer(1, 3);

        server.Receive(new Message(Id(2), Id(1), new(long.MaxValue), 1, new RequestVote(new(1), new(1))));

        Assert.Equal(NoticeKind.TermTooFar, Assert.Single(server.Notices, notice => notice.IsRefusal).Kind);
    }
}
