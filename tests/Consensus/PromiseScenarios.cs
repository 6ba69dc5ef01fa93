using System.Runtime.CompilerServices;
using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A read lease among servers whose options differ.</summary>
public sealed class PromiseScenarios
{
    private const long Ms = TimeSpan.TicksPerMillisecond;

    [Theory]
    [InlineData(3000, 300, 300)]
    [InlineData(3000, 3000, 3000)]
    [InlineData(60_000, 60_000, 10_000)]
    public void A_lease_lasts_as_long_as_the_voters_have_promised(int leaderMs, int voterMs, int leaseMs)
    {
        var leader = Lead(leaderMs, new TestServer(2, 3, configure: options => Leased(options, voterMs)));

        Assert.True(leader.Raft.HoldsLease(leader.Now + (leaseMs * Ms) - 1));
        Assert.False(leader.Raft.HoldsLease(leader.Now + (leaseMs * Ms)));
    }

    [Fact]
    public void A_voter_without_CheckQuorum_gives_no_lease()
    {
        var leader = Lead(300, new TestServer(2, 3));

        Assert.False(leader.Raft.HoldsLease(leader.Now));
    }

    [Fact]
    public void A_host_that_stores_no_promise_gives_no_lease()
    {
        var leader = Lead(300, new TestServer(2, 3, configure: options => Leased(options, 300), storesPromises: false));

        Assert.False(leader.Raft.HoldsLease(leader.Now));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restarted_voter_neither_votes_nor_stands_until_its_promise_has_ended(bool checksQuorum)
    {
        var voter = Restarted(checksQuorum);
        var request = new Message(Id(3), Id(2), new(5), 1, new RequestVote(new(9), new(4)));
        while (voter.Raft.NextDeadline < 3000 * Ms)
        {
            voter.Elapse();
            voter.Receive(request);
        }

        Assert.Empty(voter.Take());
        voter.Now = 3000 * Ms;
        voter.Receive(request);
        Assert.True(Assert.Single(voter.Take()).VoteReply.Granted);
    }

    [Fact]
    public void An_earlier_promise_does_not_delay_the_failover_of_a_leader_without_a_lease()
    {
        var voter = Restarted(checksQuorum: true);
        voter.Receive(new Message(Id(1), Id(2), new(5), 1, default(AppendEntries) with { TakesNoLease = true }));

        voter.Step(Input.Gone(Id(1)), Input.TimePassed);

        Assert.Equal(Role.PreCandidate, voter.Raft.Role);
    }

    [Fact]
    public void No_rule_about_timers_can_make_a_voter_vote_or_stand_before_its_promise_has_ended()
    {
        var voter = new TestServer(2, 3, configure: options => Leased(options, 300));
        voter.Receive(new Message(Id(1), Id(2), new(5), 1, default(AppendEntries)));
        Assert.Equal(300 * Ms, Assert.Single(voter.Take()).AppendReply.Promise.Ticks);
        var request = new Message(Id(3), Id(2), new(6), 1, new RequestVote(new(9), new(5)));

        voter.Now = (300 * Ms) - 1;
        TimerOf(voter.Raft).Hurry(voter.Now, [Id(2), Id(3)]);
        voter.Step(Input.TimePassed);
        voter.Receive(request);

        Assert.Empty(voter.Take());
        voter.Now++;
        voter.Receive(request);
        Assert.True(Assert.Single(voter.Take()).VoteReply.Granted);
    }

    [Fact]
    public void A_late_promise_does_not_count_after_the_voter_has_lost_its_disk()
    {
        var leader = Lead(300, new TestServer(2, 3, configure: options => Leased(options, 300)));
        leader.Elapse();
        var heartbeat = leader.Take().First(message => message.To == Id(2));
        var blank = new AppendReply(false, LogIndex.Zero, Term.Zero, heartbeat.AppendEntries.Round, IsBlank: true);

        leader.Receive(new Message(Id(2), Id(1), heartbeat.Term, heartbeat.Number, blank));
        leader.Acknowledge(heartbeat);

        Assert.False(leader.Raft.HoldsLease(leader.Now));
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_electionTimer")]
    private static extern ref ElectionTimer TimerOf(Raft raft);

    private static TestServer Restarted(bool checksQuorum) => new(
        2, 3, Recovered(4) with { Promises = new(TimeSpan.FromSeconds(3), default) },
        configure: options => options with { PreVote = true, CheckQuorum = checksQuorum });

    private static TestServer Lead(int timeoutMs, TestServer voter)
    {
        var leader = new TestServer(1, 3, configure: options => Leased(options, timeoutMs));
        leader.Elect();
        new TestCluster(leader, voter).Run();
        Assert.Equal(new(1), leader.Raft.CommitIndex);
        return leader;
    }

    private static RaftOptions Leased(RaftOptions options, int timeoutMs) => options with
    {
        CheckQuorum = true,
        LeaseReads = true,
        ClockDriftBound = 0,
        ElectionTimeout = TimeSpan.FromMilliseconds(timeoutMs),
    };
}
