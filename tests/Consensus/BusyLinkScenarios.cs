using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Heartbeats wait behind a long message. Server 1 leads term 1, and no whole message arrives.</summary>
public sealed class BusyLinkScenarios
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);
    private static readonly Term _current = new(1);

    private readonly TestCluster _cluster =
        TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = true, LeaseReads = true });

    public BusyLinkScenarios()
    {
        _cluster.Pass(TimeSpan.FromSeconds(1));
        _cluster.Lose = _ => true;
    }

    private TestServer Leader => _cluster[1];

    [Fact]
    public void A_message_that_advances_keeps_the_leader_for_any_time_and_no_longer()
    {
        Transmit(_current, seconds: 60);
        Assert.Equal((Role.Leader, Id(1)), (Leader.Raft.Role, _cluster[2].Raft.Leader));

        _cluster.Pass(_pause * 4);
        Assert.Equal((Role.Follower, NodeId.None), (Leader.Raft.Role, _cluster[2].Raft.Leader));
    }

    [Fact]
    public void It_renews_no_lease_and_confirms_no_read()
    {
        Transmit(_current, seconds: 1);
        Leader.Step(Input.Read(1, byLease: true));
        Transmit(_current, seconds: 1);

        Assert.False(Leader.Raft.HoldsLease(Leader.Now));
        Assert.Empty(Leader.Reads);
    }

    [Fact]
    public void The_messages_of_other_groups_explain_a_silence_only_for_a_while()
    {
        Transmit(Term.Zero, seconds: 29);
        Assert.Equal((Id(1), Id(1)), (Leader.Raft.Leader, _cluster[2].Raft.Leader));

        Transmit(Term.Zero, seconds: 2);
        Assert.Equal((NodeId.None, NodeId.None), (Leader.Raft.Leader, _cluster[2].Raft.Leader));
    }

    [Fact]
    public void A_message_of_another_server_is_no_contact_with_the_leader()
    {
        Repeat(seconds: 1, () => _cluster[2].Step(Input.LinkBusy(Id(3), _current)));

        Assert.Equal(Role.PreCandidate, _cluster[2].Raft.Role);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Late_responses_keep_a_leader_only_if_they_acknowledge_new_entries(bool hasEntries)
    {
        var queued = new Queue<Message>();
        for (var i = 0; i < 10; i++)
        {
            Leader.Propose("a");
            queued.Enqueue(Leader.Take().First(message => message.To == Id(2)));
        }

        Repeat(seconds: 1, () => Leader.Acknowledge(hasEntries ? queued.Dequeue() : queued.Peek()));

        Assert.Equal(hasEntries, Leader.Raft.Role == Role.Leader);
    }

    [Theory]
    [InlineData(10, Role.Leader)]
    [InlineData(75, Role.PreCandidate)]
    public void Heartbeats_that_have_piled_up_keep_a_leader_only_while_they_catch_up(int pauseMs, Role role)
    {
        var queued = new List<Message>();
        _cluster.Lose = message =>
        {
            queued.Add(message);
            return true;
        };
        Transmit(_current, seconds: 10);

        foreach (var heartbeat in queued.FindAll(message => message.From == Id(1) && message.To == Id(2)).Take(100))
        {
            _cluster.Pass(TimeSpan.FromMilliseconds(pauseMs));
            Leader.Acknowledge(heartbeat);
        }

        Assert.Equal(role, Leader.Raft.Role);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void A_leader_that_stops_receiving_hands_over_if_a_backlog_has_kept_it(int backlogSeconds, bool handsOver)
    {
        _cluster.Lose = message => message.To == Id(1);
        Transmit(_current, backlogSeconds);

        _cluster.Pass(_pause * 4);

        Assert.Equal(Role.Follower, Leader.Raft.Role);
        Assert.False(Leader.Raft.HoldsLease(Leader.Now));
        Assert.Equal(handsOver, _cluster[2].Raft.Role == Role.Leader);
    }

    [Fact]
    public void A_transfer_waits_while_the_successor_receives_the_backlog()
    {
        Leader.Propose("a");
        Leader.Step(Input.Transfer(7, Id(2)));
        Transmit(_current, seconds: 5);
        _cluster.Heal();
        _cluster.Pass(_pause);

        Assert.Equal([new TransferResult(7, TransferStatus.Done)], Leader.Transfers);
        Assert.Equal(Role.Leader, _cluster[2].Raft.Role);
    }

    [Fact]
    public void A_successor_that_lacks_committed_entries_holds_up_writes_for_one_timeout_only()
    {
        _cluster.Isolate(2);
        _cluster.Propose(1, "a");
        Leader.Step(Input.Transfer(7, Id(2)));
        Transmit(_current, seconds: 0.4);

        Assert.Equal([new TransferResult(7, TransferStatus.TimedOut)], Leader.Transfers);
    }

    /// <summary>Lets a long message travel from server 1 to server 2.</summary>
    private void Transmit(Term term, double seconds) => Repeat(seconds, () =>
    {
        _cluster[2].Step(Input.LinkBusy(Id(1), term));
        Leader.Step(Input.LinkBusy(Id(2), term));
    });

    private void Repeat(double seconds, Action step)
    {
        for (var passed = TimeSpan.Zero; passed.TotalSeconds < seconds; passed += _pause)
        {
            _cluster.Pass(_pause);
            step();
        }
    }
}
