using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Dissertation §6.4.1, after etcd's TestReadOnlyOptionLease.</summary>
public sealed class LeaseScenarios
{
    private const double Drift = 0.1;

    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    private static readonly long _length = (long)(_timeout.Ticks * (1 - Drift) / (1 + Drift));

    [Fact]
    public void A_leader_with_a_lease_answers_reads_without_a_round()
    {
        var cluster = Leased(3);
        cluster[1].Step(Input.Read(1, byLease: true), Input.Read(2, byLease: false));

        Assert.Equal(
            new ReadResult(1, ReadStatus.Ready, new(1)) { ByLease = true }, Assert.Single(cluster[1].Reads));
        cluster.Run();
        Assert.Equal(2, cluster[1].Reads.Count);
    }

    [Fact]
    public void A_leader_with_a_lease_answers_a_follower_without_a_round()
    {
        var cluster = Leased(3);
        cluster.Lose = message => message.Kind == MessageKind.AppendEntries;
        cluster[3].Step(Input.Read(1, byLease: true));
        cluster.Run();
        Assert.Equal(new ReadResult(1, ReadStatus.Ready, new(1)), Assert.Single(cluster[3].Reads));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_follower_asks_by_lease_only_if_all_its_readers_allow_it(bool first, bool second)
    {
        var follower = new TestServer(1, 3);
        follower.Receive(new Message(Id(2), Id(1), new(4), 1, new AppendEntries(default, default, default, default)));
        follower.Take();

        follower.Step(Input.Read(1, first), Input.Read(2, second));

        Assert.Equal(first && second, Assert.Single(follower.Take()).ReadIndex.ByLease);
    }

    [Fact]
    public void A_lease_read_takes_a_round_if_leases_are_off()
    {
        var cluster = TestCluster.Of(3, PreVoteScenarios.Both);
        cluster.Pass(_timeout * 2);
        cluster[1].Step(Input.Read(1, byLease: true));
        Assert.Empty(cluster[1].Reads);
        cluster.Run();
        Assert.Single(cluster[1].Reads);
    }

    /// <summary>
    /// The lease begins when the round is sent, and is shorter by the clock drift.
    /// </summary>
    [Theory]
    [InlineData(-1, true)]
    [InlineData(0, false)]
    public void A_lease_starts_when_the_round_is_sent_and_allows_for_drift(long past, bool holds)
    {
        var (leader, round) = Elected();
        var sentAt = leader.Now;
        leader.Now += _timeout.Ticks / 2;
        leader.Acknowledge(round);
        Assert.Equal(new(1), leader.Raft.CommitIndex);

        leader.Now = sentAt + _length + past;
        leader.Step(Input.Read(1, byLease: true));

        Assert.Equal(holds, leader.Reads.Count == 1);
    }

    [Fact]
    public void Winning_an_election_does_not_grant_a_lease()
    {
        var (leader, _) = Elected();
        leader.Step(Input.Read(1, byLease: true));
        Assert.Empty(leader.Reads);
    }

    /// <summary>A new leader does not know yet which entries are committed.</summary>
    [Fact]
    public void A_lease_needs_a_committed_entry_of_the_current_term()
    {
        var leader = Server(Recovered(1, Entries(1)));
        leader.Elect();
        var round = leader.Take()[0];
        leader.Receive(new Message(round.To, Id(1), round.Term, round.Number,
            new AppendReply(true, new(1), default, round.AppendEntries.Round)));
        leader.Step(Input.Read(1, byLease: true));
        Assert.Empty(leader.Reads);
    }

    [Fact]
    public void A_leader_that_is_elected_again_does_not_keep_its_old_lease()
    {
        var (leader, round) = Elected();
        leader.Acknowledge(round);
        leader.Receive(new Message(Id(2), Id(1), new(5), 0, new AppendReply(false, default, default)));
        var now = leader.Now;
        leader.Elect();
        Assert.True(leader.Now >= now);
        foreach (var append in leader.Take())
            leader.Receive(new Message(append.To, Id(1), append.Term, append.Number,
                new AppendReply(true, new(1), default)));
        leader.Step(Input.Read(1, byLease: true));
        Assert.Empty(leader.Reads);
    }

    /// <summary>Voters respect a lease even after a restart.</summary>
    [Fact]
    public void A_restarted_voter_ignores_vote_requests_for_one_time_out()
    {
        var server = new TestServer(
            2, 3, Recovered(4), configure: PreVoteScenarios.Both, now: TimeSpan.TicksPerHour);
        server.Now += _timeout.Ticks - 1;
        server.Receive(new Message(Id(3), Id(2), new(5), 1, new RequestVote(new(9), new(4))));
        Assert.Empty(server.Take());
        Assert.Equal(new Term(4), server.Raft.Term);
    }

    [Fact]
    public void Leases_require_CheckQuorum_and_a_valid_drift_bound()
    {
        var options = Server().Options;
        Assert.Throws<ArgumentException>(() => (options with { CheckQuorum = false }).Validate());
        Assert.Throws<ArgumentException>(() => (options with { ClockDriftBound = 1 }).Validate());
        Assert.Throws<ArgumentException>(() => (options with { ClockDriftBound = -0.1 }).Validate());
        Assert.Throws<ArgumentException>(() => (options with { ClockDriftBound = double.NaN }).Validate());
    }

    [Theory]
    [InlineData(63, 10)]
    [InlineData(64, 5)]
    public void A_very_late_reply_does_not_get_the_time_of_a_newer_round(int newerRounds, long confirmedAt)
    {
        var rounds = new HeartbeatRounds();
        rounds.Restart(now: 5);
        Assert.Equal((0L, 0L), (rounds.Last, rounds.Confirmed));
        for (var round = 0; round <= newerRounds; round++)
            rounds.Begin(now: 10 + round);

        Assert.True(rounds.Confirm(1));

        Assert.Equal(confirmedAt, rounds.ConfirmedAt);
    }

    [Fact]
    public void Neither_a_pause_nor_a_snapshot_reply_confirms_a_round()
    {
        var (leader, probe) = Elected();
        var reply = new SnapshotReply(SnapshotId.None, NextOffset: 0, Installed: false);

        leader.Now += _timeout.Ticks;
        leader.Receive(new Message(probe.To, probe.From, probe.Term, probe.Number, reply));

        Assert.Contains(leader.Notices, notice => notice.Kind == NoticeKind.LoopLate);
        Assert.All(leader.Raft.Followers, follower => Assert.Equal(0, follower.Round));
    }

    private static TestCluster Leased(int size)
    {
        var cluster = TestCluster.Of(size, WithLease);
        cluster.Pass(_timeout * 2);
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
        return cluster;
    }

    private static TestServer Server(RecoveredState? recovered = null) =>
        new(1, 3, recovered, configure: options => WithLease(options) with { PreVote = false });

    private static (TestServer Leader, Message Round) Elected()
    {
        var leader = Server();
        leader.Elect();
        return (leader, leader.Take()[0]);
    }

    private static RaftOptions WithLease(RaftOptions options) =>
        PreVoteScenarios.Both(options) with { LeaseReads = true, ClockDriftBound = Drift };
}
