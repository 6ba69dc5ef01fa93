using RaftKv.CoreRigs;
using RaftKv.Diagnostics;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Paper §7: compaction, and sending snapshots.</summary>
public sealed class SnapshotSendingScenarios
{
    [Fact]
    public void A_snapshot_compacts_the_log_except_for_the_trailing_entries()
    {
        var server = Leader(1, entries: 9);

        Compact(server, snapshot: 8, through: 5);

        Assert.Equal(
            (new LogIndex(6), new LogIndex(10), new LogIndex(8)),
            (server.Raft.FirstIndex, server.Raft.LastIndex, server.Raft.Snapshot.Index));
        var restarted = new TestServer(1, 1, server.Disk.Recover());
        Assert.Equal(
            (new LogIndex(8), new LogIndex(8), new LogIndex(10)),
            (restarted.Raft.CommitIndex, restarted.Raft.AppliedIndex, restarted.Raft.LastIndex));
    }

    [Fact]
    public void A_snapshot_beyond_the_applied_index_stops_the_server()
    {
        var server = Leader(1, entries: 9);
        Compact(server, snapshot: 8, through: 8);
        Compact(server, snapshot: 4, through: 4);
        Assert.Equal(new LogIndex(8), server.Raft.Snapshot.Index);

        server.Propose("committed, but not applied");

        var error = Assert.Throws<InvariantViolationException>(() => Compact(server, snapshot: 11, through: 11));
        Assert.Equal("snapshot <= applied", error.Invariant);
    }

    [Fact]
    public void A_follower_behind_the_log_gets_a_snapshot_and_then_entries()
    {
        var cluster = ClusterWithLateFollower();
        cluster.Heal();

        cluster.Heartbeat(1);

        var follower = cluster[3];
        Assert.Equal([new SnapshotId(new(8), new(1))], follower.Restores);
        Assert.Equal((new LogIndex(8), new LogIndex(8)), (follower.Raft.Snapshot.Index, follower.Raft.AppliedIndex));
        Assert.Equal(cluster[1].Raft.LastIndex, follower.Raft.LastIndex);
        Assert.Equal(ReplicationState.Replicate, cluster[1].Raft.Followers[1].State);
        cluster.Heartbeat(1);
        Assert.Equal(cluster[1].Raft.CommitIndex, follower.Raft.CommitIndex);
    }

    [Theory]
    [InlineData(0, 5)]
    [InlineData(8, 10)]
    public void Entries_worth_keeping_are_kept_for_a_follower_whose_acknowledgements_lag(long worthFrom, long keptAfter)
    {
        var leader = new TestServer(1, 3);
        leader.Elect();
        foreach (var probe in leader.Take())
            leader.Acknowledge(probe);
        leader.Propose([.. Enumerable.Repeat("x", 9)]);
        foreach (var append in leader.Take().Where(message => message.To == Id(2)))
            leader.Acknowledge(append);
        leader.Apply();
        Compact(leader, snapshot: 8, through: 5);
        leader.Raft.FirstWorthKeeping = new LogIndex(worthFrom);
        Assert.True(leader.Raft.Followers[1].Match < leader.Raft.Log.BaseIndex);

        var oldest = leader.Raft.OldestAwaited(leader.Raft.Log.BaseIndex);

        Assert.Equal(keptAfter, oldest?.Value);
    }

    /// <summary>The leader keeps the entries after this snapshot.</summary>
    [Fact]
    public void A_snapshot_is_in_transfer_only_while_the_follower_answers()
    {
        var leader = SendingLeader(out _, size: 3);
        Assert.Equal(new LogIndex(8), leader.Raft.OldestSnapshotInTransfer);

        for (var beat = 0; beat < 6; beat++)
            leader.Elapse();
        Assert.Null(leader.Raft.OldestSnapshotInTransfer);

        var cluster = ClusterWithLateFollower();
        cluster.Heal();
        for (var beat = 0; beat < 3; beat++)
            cluster.Heartbeat(1);
        Assert.Null(cluster[1].Raft.OldestSnapshotInTransfer);
    }

    [Fact]
    public void A_leader_reports_how_much_of_a_snapshot_a_follower_has()
    {
        var cluster = ClusterWithLateFollower();
        cluster.Lose = message => message.Kind == MessageKind.SnapshotReply && message.SnapshotReply.NextOffset == 8;

        cluster.Heartbeat(1);

        var follower = cluster[1].Raft.DescribeFollowers()[1];
        Assert.Equal((new NodeId(3), 4L, 10L), (follower.Id, follower.SnapshotBytesReceived, follower.SnapshotBytes));
        cluster.Heal();
        for (var beat = 0; beat < 9; beat++)
            cluster.Heartbeat(1);
        Assert.Equal(0, cluster[1].Raft.DescribeFollowers()[1].SnapshotBytes);
    }

    [Theory]
    [InlineData(MessageKind.InstallSnapshot)]
    [InlineData(MessageKind.SnapshotReply)]
    public void A_leader_resends_a_snapshot_chunk_if_it_gets_no_reply(MessageKind lost)
    {
        var cluster = ClusterWithLateFollower();
        var losses = 0;
        cluster.Lose = message => message.Kind == lost && losses++ % 2 == 0;

        for (var beat = 0; beat < 60; beat++)
            cluster.Heartbeat(1);

        Assert.True(losses > 2);
        Assert.Equal(cluster[1].Raft.LastIndex, cluster[3].Raft.LastIndex);
        Assert.Single(cluster[3].Restores);
    }

    [Fact]
    public void The_next_heartbeat_replaces_a_lost_snapshot_reply()
    {
        var cluster = ClusterWithLateFollower();
        cluster.Lose = message => message.Kind == MessageKind.SnapshotReply && message.SnapshotReply.Installed;
        cluster.Heartbeat(1);
        Assert.Equal(ReplicationState.Snapshot, cluster[1].Raft.Followers[1].State);

        cluster.Heartbeat(1);

        Assert.Equal(ReplicationState.Replicate, cluster[1].Raft.Followers[1].State);
        Assert.Equal(cluster[1].Raft.LastIndex, cluster[3].Raft.LastIndex);
    }

    [Fact]
    public void A_leader_sends_the_next_snapshot_chunk_after_the_last_is_stored()
    {
        var leader = SendingLeader(out var read);
        leader.Step(Input.SnapshotRead(read, new(leader.Raft.Snapshot, 0, 10, new byte[4])));
        var piece = Assert.Single(leader.Take());
        Assert.Empty(leader.SnapshotReads);

        leader.Step();
        Assert.Empty(leader.SnapshotReads);
        Reply(leader, piece, new SnapshotReply(leader.Raft.Snapshot, 4, false));

        Assert.Equal(4, Assert.Single(leader.SnapshotReads).Offset);
        leader.SnapshotReads.Clear();
        Reply(leader, piece, new SnapshotReply(leader.Raft.Snapshot, 4, false));
        Assert.Empty(leader.SnapshotReads);
    }

    [Fact]
    public void A_leader_pauses_if_a_follower_stores_no_snapshot_chunk()
    {
        var leader = SendingLeader(out var read);
        leader.Step(Input.SnapshotRead(read, new(leader.Raft.Snapshot, 0, 10, new byte[4])));

        Reply(leader, Assert.Single(leader.Take()), new SnapshotReply(leader.Raft.Snapshot, 0, false));

        Assert.Empty(leader.SnapshotReads);
        for (var beat = 0; beat < 5; beat++)
            leader.Elapse();
        var repeated = Assert.Single(leader.SnapshotReads);
        Assert.Equal((read.Number, 0L), (repeated.Number, repeated.Offset));
    }

    [Fact]
    public void A_chunk_is_resent_only_when_a_later_heartbeat_shows_that_it_has_left_the_link()
    {
        var leader = SendingLeader(out var read);
        leader.Step(Input.SnapshotRead(read, new(leader.Raft.Snapshot, 0, 10, new byte[4])));
        for (var beat = 0; beat < 100; beat++)
            leader.Elapse();
        Assert.Empty(leader.SnapshotReads);

        var heartbeat = leader.Take()[1];
        var lacksSnapshot = new AppendReply(false, LogIndex.Zero, Term.Zero);
        leader.Receive(new Message(heartbeat.To, heartbeat.From, heartbeat.Term, heartbeat.Number, lacksSnapshot));
        Assert.Empty(leader.SnapshotReads);
        for (var beat = 0; beat < 5; beat++)
            leader.Elapse();

        Assert.Equal(read.Number, Assert.Single(leader.SnapshotReads).Number);
    }

    [Fact]
    public void An_acknowledgement_of_an_older_snapshot_does_not_end_the_transfer()
    {
        var leader = SendingLeader(out var read);
        leader.Step(Input.SnapshotRead(read, new(leader.Raft.Snapshot, 0, 10, new byte[10])));
        var piece = Assert.Single(leader.Take());

        Reply(leader, piece, new SnapshotReply(new SnapshotId(new(3), new(1)), 10, true));

        Assert.Equal(new LogIndex(3), leader.Raft.MatchIndex(Id(2)));
        Assert.Equal(ReplicationState.Snapshot, leader.Raft.Followers[0].State);
    }

    [Fact]
    public void Snapshot_chunks_respect_the_rate_and_do_not_advance_the_heartbeat()
    {
        var leader = SendingLeader(out var read, options => options with { SnapshotBytesPerSecond = 1000 });
        var heartbeat = leader.Raft.NextDeadline;
        var start = leader.Now;
        for (var offset = 0L; offset < 40; offset += 10)
        {
            leader.Step(Input.SnapshotRead(read, new(leader.Raft.Snapshot, offset, 50, new byte[10])));
            var piece = Assert.Single(leader.Take());
            Reply(leader, piece, new SnapshotReply(leader.Raft.Snapshot, offset + 10, false));
            Assert.Empty(leader.SnapshotReads);
            Assert.Equal(start + TimeSpan.FromMilliseconds(offset + 10).Ticks, leader.Raft.NextDeadline);
            leader.Elapse();
            read = Assert.Single(leader.SnapshotReads);
            Assert.Equal(offset + 10, read.Offset);
            leader.SnapshotReads.Clear();
            Assert.Empty(leader.Take());
        }

        Assert.Equal(heartbeat, leader.Raft.NextDeadline);
    }

    [Fact]
    public void A_dead_follower_does_not_use_up_the_snapshot_rate()
    {
        // A piece takes half a second at this rate, longer than the leader waits before it resends one.
        var leader = SendingLeader(out var read, options => options with { SnapshotBytesPerSecond = 20 }, size: 3);
        leader.SnapshotReads.Add(read);
        leader.Receive(new Message(
            Id(3), Id(1), leader.Raft.Term, read.Number - 1, new AppendReply(false, new(0), default)));
        var (live, dead, end) = (0, 0, leader.Now + TimeSpan.FromSeconds(30).Ticks);

        while (leader.Now < end)
        {
            foreach (var request in leader.SnapshotReads.ToArray())
            {
                leader.SnapshotReads.Remove(request);
                leader.Step(Input.SnapshotRead(request, new(leader.Raft.Snapshot, request.Offset, 5000, new byte[10])));
            }

            foreach (var piece in leader.Take().Where(message => message.Kind == MessageKind.InstallSnapshot))
            {
                if (piece.To == Id(2))
                {
                    dead++;
                    continue;
                }

                live++;
                Reply(leader, piece, new SnapshotReply(leader.Raft.Snapshot, piece.InstallSnapshot.Offset + 10, false));
            }

            leader.Elapse();
        }

        // The rate allows 60 pieces in this time, and each follower may get one more.
        Assert.InRange(live + dead, 58, 62);
        Assert.InRange(live, 29, 60);
    }

    [Fact]
    public void A_leader_sends_a_newer_snapshot_if_the_log_no_longer_connects()
    {
        var leader = SendingLeader(out var read, size: 3);
        var old = leader.Raft.Snapshot;
        leader.Step(Input.SnapshotRead(read, new(old, 0, 10, new byte[10])));
        var piece = leader.Take().Single(message => message.Kind == MessageKind.InstallSnapshot);
        leader.Propose("a", "b");
        leader.Elapse();
        for (var round = 0; round < 3; round++)
        {
            foreach (var append in leader.Take().Where(message => message.To == Id(3)))
                leader.Acknowledge(append);
        }

        leader.Apply();
        Compact(leader, snapshot: leader.Raft.CommitIndex.Value, through: leader.Raft.CommitIndex.Value);
        Assert.True(leader.Raft.Snapshot.Index > old.Index);

        Reply(leader, piece, new SnapshotReply(old, 10, true));

        Assert.Equal(leader.Raft.Snapshot, Assert.Single(leader.SnapshotReads).Snapshot);
    }

    private static void Compact(TestServer server, long snapshot, long through) =>
        server.Step(Input.SnapshotTaken(
            new(new(snapshot), server.Raft.Snapshot.Index < new LogIndex(snapshot)
                ? server.Raft.Log.TermAt(new(snapshot)) : default), new(through)));

    /// <summary>A leader of one or more servers that has committed and applied some entries.</summary>
    private static TestServer Leader(int size, int entries)
    {
        var leader = new TestServer(1, size);
        leader.Elect();
        leader.Propose([.. Enumerable.Repeat("x", entries)]);
        leader.Apply();
        return leader;
    }

    private static TestServer SendingLeader(
        out SnapshotRead read, Func<RaftOptions, RaftOptions>? configure = null, int size = 2)
    {
        var cluster = ClusterWithLateFollower();
        var recovered = cluster[1].Disk.Recover() with { Configuration = Voters(size) };
        var leader = new TestServer(1, size, recovered, configure: configure);
        leader.Elect();
        var probe = leader.Take().First(message => message.To == Id(2));
        leader.Receive(new Message(
            Id(2), Id(1), probe.Term, probe.Number, new AppendReply(false, new(0), Term.Zero)));
        Assert.Equal(ReplicationState.Snapshot, leader.Raft.Followers[0].State);
        read = Assert.Single(leader.SnapshotReads);
        leader.SnapshotReads.Clear();
        return leader;
    }

    private static TestCluster ClusterWithLateFollower()
    {
        var cluster = TestCluster.Of(3);
        cluster.Isolate(3);
        cluster.Elect(1);
        for (var i = 0; i < 9; i++)
            cluster[1].Propose("x");
        cluster.Run();
        cluster[1].Apply();
        Compact(cluster[1], snapshot: 8, through: 7);
        return cluster;
    }

    private static void Reply(TestServer leader, Message request, SnapshotReply reply) =>
        leader.Receive(new Message(request.To, request.From, request.Term, request.Number, reply));
}
