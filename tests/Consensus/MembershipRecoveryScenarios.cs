using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.Consensus.MemberChangeKind;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>
/// Membership after truncated entries, restarts and lost disks, and while some members do not know a change yet.
/// </summary>
public sealed class MembershipRecoveryScenarios
{
    /// <summary>A configuration is in force as soon as it is appended, and until its entry is truncated.</summary>
    [Fact]
    public void A_server_returns_to_the_previous_configuration_after_a_truncation()
    {
        var cluster = TestCluster.Founded(size: 3, spare: 1);
        cluster.Isolate(1);
        cluster.Change(1, (Remove, 3));
        Assert.Equal("(n1 n2)&(n1 n2 n3)", $"{cluster[1].Raft.Configuration}");

        cluster.Elect(2);
        cluster.Propose(2, "x", "y");
        cluster.Heal();
        cluster.Heartbeat(2);

        Assert.Equal("(n1 n2 n3)", $"{cluster[1].Raft.Configuration}");
        Assert.Equal(cluster[2].Raft.LastIndex, cluster[1].Raft.LastIndex);
    }

    [Fact]
    public void A_learner_whose_log_blocks_the_only_candidate_leads_until_it_can_hand_over()
    {
        var founding = new LogEntry(new(1), Term.Zero, EntryKind.Configuration, Encode(MemberRole.Learner));
        var committed = new LogEntry(new(2), new Term(1), EntryKind.NoOp, default);
        var promotion = new LogEntry(new(3), new Term(1), EntryKind.Configuration, Encode(MemberRole.Voter));
        var ofDeadLeader = new LogEntry(new(3), new Term(2), EntryKind.NoOp, default);
        var cluster = new TestCluster(
            Server(1, founding), Server(2, founding, committed, promotion),
            Server(3, founding, committed, ofDeadLeader), Server(4, founding, committed, ofDeadLeader));
        cluster.Isolate(3);

        cluster.Pass(8 * cluster[1].Raft.Options.ElectionTimeout);

        var leader = cluster[4].Raft.Leader.Value;
        Assert.InRange(leader, 1, 2);
        Assert.Equal("(n1 n2 n3) learners n4", $"{cluster[2].Raft.Configuration}");
        cluster.Propose(leader, "a");
        Assert.Equal(cluster[leader].Raft.LastIndex, cluster[leader].Raft.CommitIndex);

        static byte[] Encode(MemberRole role) =>
            ConfigurationCodec.Encode(new Configuration([.. Voters(3).Members, new Member(Id(4), "n4", role)]));

        static TestServer Server(int id, params LogEntry[] log) => new(
            id, 0, RecoveredState.Fresh with { Entries = log, HardState = new HardState(new Term(2), NodeId.None) },
            _ => id << 11, options => options with { PreVote = true, CheckQuorum = true });
    }

    [Fact]
    public void A_restarted_server_reads_its_configuration_from_snapshot_and_log()
    {
        var cluster = TestCluster.Founded(size: 3, spare: 1);
        cluster.Change(1, (AddLearner, 4));
        cluster[1].Apply();
        var snapshot = new SnapshotId(cluster[1].Raft.LastIndex, cluster[1].Raft.Log.LastTerm);
        cluster[1].Step(Input.SnapshotTaken(snapshot, snapshot.Index));
        cluster.Isolate(1);
        cluster.Change(1, (Remove, 2));

        var again = new TestServer(1, 3, cluster[1].Disk.Recover());
        Assert.Equal("(n1 n3)&(n1 n2 n3) learners n4", $"{again.Raft.Configuration}");
        Assert.Equal("(n1 n2 n3) learners n4", $"{again.Raft.ConfigurationAt(snapshot.Index)}");
    }

    /// <summary>After etcd's campaign_learner_must_vote, TestLearnerElectionTimeout and TestLearnerPromotion.</summary>
    [Fact]
    public void A_learner_starts_no_election_but_votes_when_asked()
    {
        var cluster = TestCluster.Founded(size: 3, spare: 1);
        cluster.Change(1, (AddLearner, 4));
        cluster.Heartbeat(1);
        cluster.Heartbeat(1);
        Assert.Equal(Id(1), cluster[4].Raft.Leader);
        cluster[4].Elapse();
        Assert.Equal((Role.Follower, NodeId.None), (cluster[4].Raft.Role, cluster[4].Raft.Leader));
        Assert.Equal(long.MaxValue, cluster[4].Raft.NextDeadline);

        // Server 4 is promoted. The leader and another server fail before server 4 knows.
        cluster.Lose = message => message.To == Id(4);
        cluster.Change(1, (Promote, 4));
        Assert.True(cluster[2].Raft.Configuration.IsVoter(Id(4)));
        Assert.False(cluster[4].Raft.Configuration.IsVoter(Id(4)));
        cluster.Isolate(1);
        cluster.Lose = message => message.From == Id(1) || message.To == Id(1) || message.To == Id(3);
        cluster.Elect(2);
        Assert.Equal(Role.Candidate, cluster[2].Raft.Role);
        cluster.Lose = message => message.From == Id(1) || message.To == Id(1);
        cluster.Elect(2);

        Assert.Equal(Role.Leader, cluster[2].Raft.Role);
        Assert.Equal(Id(2), cluster[4].Raft.VotedFor);
    }

    /// <summary>A server that was never told of a cluster.</summary>
    [Fact]
    public void A_blank_server_neither_starts_an_election_nor_votes()
    {
        var cluster = TestCluster.Founded(size: 1, spare: 1);
        var blank = cluster[2];

        Assert.Equal(long.MaxValue, blank.Raft.NextDeadline);
        blank.Receive(new Message(Id(1), Id(2), new(5), 1, new RequestVote(new(99), new(4))));

        Assert.False(Assert.Single(blank.Take()).VoteReply.Granted);
    }

    [Fact]
    public void A_leader_sends_no_entries_to_a_voter_that_lost_its_disk()
    {
        var cluster = TestCluster.Founded(size: 3);
        cluster.Propose(1, "x");
        cluster.Replace(3, new TestServer(3, 0));
        cluster.Elect(2);
        for (var beat = 0; beat < 5; beat++)
            cluster.Heartbeat(2);

        Assert.True(cluster[3].Raft.IsBlank);
        Assert.True(cluster[2].Raft.Followers.Single(each => each.Id == Id(3)).IsBlank);

        // The operator can remove the server, and add it again with a new id.
        Assert.Null(cluster.Change(2, (Remove, 3)));
        Assert.Equal("(n1 n2)", $"{cluster[2].Raft.Configuration}");
        cluster.Heartbeat(2);
        Assert.True(cluster[3].Raft.IsBlank);
    }

    /// <summary>Until the change is committed, a candidate that does not know it still counts this vote.</summary>
    [Theory]
    [InlineData(Remove)]
    [InlineData(Demote)]
    public void A_voter_that_lost_its_disk_gets_no_entries_while_it_loses_its_vote(MemberChangeKind change)
    {
        var cluster = TestCluster.Founded(size: 4);
        cluster.Propose(1, "x");
        cluster.Replace(4, new TestServer(4, 0));
        cluster.Heartbeat(1);
        cluster.Heartbeat(1);
        // The final configuration reaches no other server, so it is not committed.
        cluster.Lose = message => message.To != Id(4) && message.Kind == MessageKind.AppendEntries
            && message.AppendEntries.Entries.Span is [.., var last]
            && ConfigurationCodec.TryDecode(last.Data.Span, out var configuration) && !configuration.IsJoint;
        cluster.Change(1, (change, 4));
        Assert.False(cluster[1].Raft.Configuration.IsVoter(Id(4)));
        Assert.True(cluster[1].Raft.ConfigurationIndex > cluster[1].Raft.CommitIndex);
        cluster.Heartbeat(1);
        cluster.Heartbeat(1);

        Assert.True(cluster[4].Raft.IsBlank);
    }

    /// <summary>With only the start of the log, it would elect a candidate that has missed its demotion.</summary>
    [Fact]
    public void A_demoted_voter_that_lost_its_disk_begins_with_a_snapshot_from_after_its_demotion()
    {
        var cluster = TestCluster.Founded(size: 3);
        var leader = cluster[1];
        Assert.Null(cluster.Change(1, (Demote, 3)));
        cluster.Replace(3, new TestServer(3, 0));
        for (var beat = 0; beat < 5; beat++)
            cluster.Heartbeat(1);
        Assert.True(cluster[3].Raft.IsBlank);
        Assert.False(leader.Raft.NeedsSnapshotForRefill(leader.Raft.ConfigurationIndex.Previous));
        Assert.True(leader.Raft.NeedsSnapshotForRefill(leader.Raft.ConfigurationIndex));

        leader.Apply();
        leader.Step(Input.SnapshotTaken(new(leader.Raft.LastIndex, leader.Raft.Term), compactThrough: LogIndex.Zero));
        for (var beat = 0; beat < 5; beat++)
            cluster.Heartbeat(1);

        Assert.Equal(leader.Raft.Snapshot, cluster[3].Raft.Snapshot);
    }

    [Fact]
    public void A_leader_stops_a_snapshot_if_the_voter_loses_its_disk()
    {
        var cluster = TestCluster.Founded(size: 3);
        cluster.Isolate(3);
        cluster.Propose(1, "x");
        var leader = cluster[1];
        leader.Apply();
        leader.Step(Input.SnapshotTaken(new(leader.Raft.LastIndex, leader.Raft.Term), leader.Raft.LastIndex));
        cluster.Lose = message => message.Kind == MessageKind.SnapshotReply;
        cluster.Heartbeat(1);
        Assert.Equal(ReplicationState.Snapshot, leader.Raft.Followers[1].State);

        cluster.Heal();
        cluster.Replace(3, new TestServer(3, 0));
        for (var beat = 0; beat < 10; beat++)
            cluster.Heartbeat(1);

        Assert.True(cluster[3].Raft.IsBlank);
        Assert.True(leader.Raft.Followers[1].IsBlank);
    }

    /// <summary>
    /// A server that is being removed may be the only one that can win an election.
    /// </summary>
    [Fact]
    public void A_server_whose_removal_is_uncommitted_can_still_win_an_election()
    {
        var cluster = TestCluster.Founded(size: 1, spare: 1);
        cluster.Change(1, (AddLearner, 2));
        cluster.Heartbeat(1);
        cluster.Heartbeat(1);
        // Only server 1 has the entry that makes server 2 the only member.
        cluster.Lose = message => message.Kind == MessageKind.AppendEntries
            && message.AppendEntries.Entries.Span is [.., var last]
            && ConfigurationCodec.TryDecode(last.Data.Span, out var configuration) && !configuration.IsJoint;
        cluster.Change(1, (Promote, 2), (Remove, 1));
        Assert.Equal("(n2)", $"{cluster[1].Raft.Configuration}");
        Assert.Equal("(n2)&(n1)", $"{cluster[2].Raft.Configuration}");

        cluster.Heal();
        cluster.Replace(1, new TestServer(1, 0, cluster[1].Disk.Recover()));
        cluster.Elect(2);
        Assert.NotEqual(Role.Leader, cluster[2].Raft.Role);
        cluster.Elect(1);
        cluster.Heartbeat(1);

        Assert.Equal("(n2)", $"{cluster[2].Raft.Configuration}");
        Assert.Equal(Role.Follower, cluster[1].Raft.Role);
        cluster.Elect(2);
        Assert.Equal(Role.Leader, cluster[2].Raft.Role);
    }

    [Fact]
    public void A_removed_server_starts_no_more_elections()
    {
        var cluster = TestCluster.Founded(size: 3);
        Assert.Null(cluster.Change(1, (Remove, 3)));
        for (var beat = 0; beat < 6; beat++)
            cluster.Heartbeat(1);

        cluster[3].Elapse();
        Assert.Equal((Role.Follower, long.MaxValue), (cluster[3].Raft.Role, cluster[3].Raft.NextDeadline));
        Assert.Equal([Id(2)], cluster[1].Raft.Followers.Select(follower => follower.Id));
    }

    /// <summary>A late answer of a removed member: RedisLabs/raft#73.</summary>
    [Fact]
    public void A_leader_ignores_replies_from_servers_that_are_not_members()
    {
        var cluster = TestCluster.Founded(size: 3);
        Message? late = null;
        cluster.Lose = message =>
        {
            if (message.From == Id(3) && message.Kind == MessageKind.AppendReply)
                late ??= message;
            return message.From == Id(3);
        };
        cluster.Propose(1, "x");
        Assert.Null(cluster.Change(1, (Remove, 3)));
        for (var beat = 0; beat < 6; beat++)
            cluster.Heartbeat(1);

        cluster[1].Receive(late!.Value);

        Assert.Equal([Id(2)], cluster[1].Raft.Followers.Select(follower => follower.Id));
        cluster[1].Receive(new Message(Id(3), Id(1), new(99), 1, new RequestVote(new(99), new(98))));
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
    }
}
