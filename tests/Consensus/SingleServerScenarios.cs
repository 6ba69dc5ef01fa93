using RaftKv.CoreRigs;
using RaftKv.Diagnostics;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>A cluster of one, and the invariants that need only one server.</summary>
public sealed class SingleServerScenarios
{
    [Fact]
    public void A_single_server_elects_itself_and_commits_alone()
    {
        var server = new TestServer(1, 1) { AutoPersist = false };
        server.Elapse();
        Assert.Equal(Role.Candidate, server.Raft.Role);
        server.PersistFirst(1);
        Assert.Equal((Role.Leader, LogIndex.Zero), (server.Raft.Role, server.Raft.CommitIndex));

        server.Propose("x");
        Assert.Equal(LogIndex.Zero, server.Raft.CommitIndex);
        server.Persist();

        Assert.Equal(new LogIndex(2), server.Raft.CommitIndex);
        Assert.Equal(long.MaxValue, server.Raft.NextDeadline);
        Assert.Empty(server.Take());
    }

    [Fact]
    public void A_restarted_single_server_commits_its_whole_log_again()
    {
        var server = new TestServer(1, 1, Recovered(3, Entries(1, 2, 3)));
        server.Elapse();

        Assert.Equal((new Term(4), new LogIndex(4)), (server.Raft.Term, server.Raft.CommitIndex));
        Assert.Equal(EntryKind.NoOp, server.Raft.Log[new(4)].Kind);
    }

    [Theory]
    [InlineData(1, 0, 0)]
    [InlineData(1, 200, 200)]
    [InlineData(2, 0, 300)]
    public void The_only_voter_waits_at_its_start_for_nothing_but_its_promise(int voters, int promiseMs, int waitMs)
    {
        var promises = new StoredPromises(TimeSpan.FromMilliseconds(promiseMs), default);
        var server = new TestServer(1, voters, Recovered(3, Entries(1, 2, 3)) with { Promises = promises });

        server.Step(Input.Gone(NodeId.None));
        server.Elapse();

        Assert.Equal(waitMs * TimeSpan.TicksPerMillisecond, server.Now);
        Assert.Equal(voters == 1 ? Role.Leader : Role.Candidate, server.Raft.Role);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_was_alone_stays_leader_when_a_server_joins(bool promotes)
    {
        var server = new TestServer(1, 1, configure: options => options with { CheckQuorum = true });
        server.Elapse();
        server.Now += TimeSpan.FromHours(1).Ticks;
        server.Step(Input.ChangeMembership(1, [new(MemberChangeKind.AddLearner, Id(2), "n2")]));
        if (promotes)
        {
            server.Acknowledge(server.Take().Single());
            server.Step(Input.ChangeMembership(2, [new(MemberChangeKind.Promote, Id(2))]));
        }

        server.Step(Input.TimePassed);

        Assert.Equal(Role.Leader, server.Raft.Role);
    }

    [Fact]
    public void Applying_backwards_or_past_the_commit_index_stops_the_server()
    {
        var server = new TestServer(1, 1);
        server.Elapse();
        server.Step(Input.Applied(new(1)));

        Assert.Equal("applied <= commit", Violation(() => server.Step(Input.Applied(new(0)))));
        Assert.Equal("applied <= commit", Violation(() => server.Step(Input.Applied(new(2)))));
    }

    [Fact]
    public void A_server_refuses_a_second_leader_of_the_same_term()
    {
        var server = new TestServer(1, 3);
        server.Receive(Heartbeat(from: 2));
        Assert.Equal(NoticeKind.SecondLeader, Refusal(server, Heartbeat(from: 3)));
        Assert.Equal(Id(2), server.Raft.Leader);

        var leader = new TestServer(1, 3);
        leader.Elect();
        Assert.Equal(NoticeKind.SecondLeader, Refusal(leader, Heartbeat(from: 3)));
        Assert.Equal(Role.Leader, leader.Raft.Role);
    }

    [Fact]
    public void A_leader_that_contradicts_a_committed_entry_is_refused()
    {
        var server = new TestServer(1, 3, Recovered(1, Entries(1, 1)));
        server.Receive(new Message(Id(2), Id(1), new(1), 1, new AppendEntries(new(2), new(1), new(2), default)));

        var overwrite = new AppendEntries(new(1), new(1), new(2), EntriesFrom(2, 3));
        Assert.Equal(
            NoticeKind.ContradictsCommitted, Refusal(server, new Message(Id(3), Id(1), new(3), 1, overwrite)));
        Assert.Equal([1, 1], server.Terms());
    }

    [Fact]
    public void A_leader_refuses_an_acknowledgement_beyond_its_own_log()
    {
        var leader = new TestServer(1, 3);
        leader.Elect();
        var append = leader.Take()[0];
        var reply = new Message(append.To, Id(1), append.Term, append.Number, new AppendReply(true, new(9), default));

        Assert.Equal(NoticeKind.AcknowledgesUnknown, Refusal(leader, reply));
        Assert.Equal(LogIndex.Zero, leader.Raft.MatchIndex(append.To));
    }

    [Fact]
    public void A_server_refuses_a_log_with_a_term_above_the_hard_state()
    {
        Assert.Equal("recovered state", Violation(() => _ = new TestServer(1, 3, Recovered(1, Entries(1, 2)))));
    }

    [Fact]
    public void A_driver_may_report_the_same_applied_index_twice()
    {
        var server = new TestServer(1, 1);
        server.Elapse();

        server.Apply();
        server.Apply();

        Assert.Equal(new LogIndex(1), server.Raft.AppliedIndex);
    }

    private static NoticeKind Refusal(TestServer server, Message message)
    {
        server.Notices.Clear();
        server.Receive(message);
        return Assert.Single(server.Notices, notice => notice.IsRefusal).Kind;
    }

    private static string Violation(Action action) => Assert.Throws<InvariantViolationException>(action).Invariant;

    private static Message Heartbeat(int from) =>
        new(Id(from), Id(1), new(1), 1, new AppendEntries(default, default, default, default));
}
