using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.Consensus.MemberChangeKind;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A follower starts with an empty directory, while its leader stays the same.</summary>
public sealed class LostDirectoryScenarios
{
    /// <summary>n1 has never heard its learner, and does not know that n2 has promoted it.</summary>
    [Fact]
    public void A_deposed_leader_gives_no_log_to_a_blank_server_that_has_become_a_voter()
    {
        var cluster = TestCluster.Founded(3, spare: 1);
        cluster.Isolate(4);
        Assert.Null(cluster.Change(1, (MemberChangeKind.AddLearner, 4)));
        cluster.Isolate(1);
        cluster.Elect(2);
        cluster.Heartbeat(2);
        Assert.Null(cluster.Change(2, (MemberChangeKind.Promote, 4), (MemberChangeKind.Remove, 1)));
        Assert.True(cluster[4].Raft.Configuration.IsVoter(TestServer.Id(4)));

        cluster.Replace(4, new TestServer(4, 0));
        cluster.Isolate(2, 3);
        for (var round = 0; round < 3; round++)
            cluster.Heartbeat(1);

        Assert.True(cluster[4].Raft.IsBlank);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_voter_follows_again_when_its_volume_is_back(bool missesWrites, bool hasNewLeader)
    {
        var cluster = TestCluster.Founded(size: 3);
        cluster.Propose(1, "x");
        var withVolume = cluster[3];
        cluster.Replace(3, new TestServer(3, 0));
        var leader = hasNewLeader ? 2 : 1;
        if (hasNewLeader)
            cluster.Elect(leader);
        Beat(cluster, leader);
        if (missesWrites)
            cluster.Propose(leader, "y");
        Assert.True(cluster[leader].Raft.DescribeFollowers()[^1].HasLostData);

        cluster.Replace(3, withVolume);
        cluster.Heartbeat(leader);

        Assert.False(cluster[leader].Raft.DescribeFollowers()[^1].HasLostData);
        Assert.Equal(cluster[leader].Terms(), cluster[3].Terms());
    }

    [Fact]
    public void An_old_copy_is_reported_after_an_empty_start()
    {
        var cluster = TestCluster.Founded(size: 3);
        var copy = RecoveredState.Fresh with { Entries = [cluster[3].Raft.Log[new LogIndex(1)]] };
        cluster.Propose(1, "x");
        cluster.Replace(3, new TestServer(3, 0));
        Beat(cluster);

        cluster.Replace(3, new TestServer(3, 0, copy));
        Beat(cluster);

        Assert.True(cluster[1].Raft.DescribeFollowers()[^1].HasLostData);
        Assert.Equal(new LogIndex(1), cluster[3].Raft.LastIndex);
    }

    [Fact]
    public void A_wiped_learner_catches_up()
    {
        var cluster = WithLearner();

        cluster.Replace(4, new TestServer(4, 0));
        Beat(cluster);

        Assert.Equal(cluster[1].Terms(), cluster[4].Terms());
    }

    /// <summary>A later leader may have made it a voter.</summary>
    [Fact]
    public void A_leader_that_no_quorum_answers_gives_a_wiped_learner_no_entries()
    {
        var cluster = WithLearner();
        cluster.Isolate(2, 3);

        cluster.Replace(4, new TestServer(4, 0));
        Beat(cluster);

        Assert.True(cluster[4].Raft.IsBlank);
    }

    [Fact]
    public void A_late_acknowledgement_from_the_lost_directory_does_not_count()
    {
        var cluster = WithLearner();
        cluster[1].Elapse();
        cluster[4].Receive(cluster[1].Take().Last(message => message.To == Id(4)));
        var late = Assert.Single(cluster[4].Take());
        cluster.Replace(4, new TestServer(4, 0));
        cluster.Lose = message => message.Kind == MessageKind.AppendEntries && !message.AppendEntries.Entries.IsEmpty;
        cluster.Heartbeat(1);
        cluster.Heartbeat(1);

        cluster[1].Receive(late);

        Assert.Equal(LogIndex.Zero, cluster[1].Raft.Followers[^1].Match);
    }

    /// <summary>The snapshot is older than the promotion, so only the leader knows that this is a voter.</summary>
    [Fact]
    public void A_server_without_data_reports_a_leader_only_while_that_sends_it_a_snapshot()
    {
        var blank = new TestServer(4, 0);
        var term = new Term(1);
        var snapshot = new SnapshotId(new LogIndex(10), term);
        var chunk = new InstallSnapshot(snapshot, 0, 100, new byte[10], Voters(3));

        blank.Receive(new Message(Id(1), Id(4), term, 1, chunk));
        Heartbeat(snapshot.Index);
        Assert.True(blank.Raft.ReportsLeader);
        Assert.False(blank.Raft.HasLeaderAndData);

        Heartbeat(snapshot.Index + 2);
        Assert.False(blank.Raft.ReportsLeader);

        void Heartbeat(LogIndex last) =>
            blank.Receive(new Message(Id(1), Id(4), term, 2, new AppendEntries(last, term, last, default)));
    }

    private static TestCluster WithLearner()
    {
        var cluster = TestCluster.Founded(size: 3, spare: 1);
        cluster.Change(1, (AddLearner, 4));
        cluster.Propose(1, "x");
        Beat(cluster);
        return cluster;
    }

    private static void Beat(TestCluster cluster, int leader = 1)
    {
        for (var beat = 0; beat < 3; beat++)
            cluster.Heartbeat(leader);
    }
}
