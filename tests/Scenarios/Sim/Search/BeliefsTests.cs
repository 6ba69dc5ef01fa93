using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Search;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Search;

/// <summary>Each test misleads a correct core with something that the fault model does not allow.</summary>
public sealed class BeliefsTests
{
    private const int ElectedAt = 60;

    private static readonly NodeId _leader = new(1);
    private static readonly NodeId _second = new(2);
    private static readonly NodeId _third = new(3);

    private readonly CoreCluster _cluster;

    public BeliefsTests()
    {
        var settings = CoreSettings.Default with { LeaseTakers = CoreSettings.AllServers };
        _cluster = new CoreCluster(settings, new Decisions(1), new(), new());
        _cluster.Plan(new Deviation(ElectedAt, DeviationKind.Isolate, _leader.Value, For: 1000));
        RunUntil(ElectedAt);
        Assert.True(Server(_leader).HoldsLease);
    }

    [Fact]
    public void Without_a_lie_another_leader_follows()
    {
        RunUntil(1000);

        Assert.Equal(2, _cluster.Checks.LedTerms);
    }

    [Fact]
    public void A_clock_beyond_the_bound_breaks_a_lease()
    {
        Server(_leader).Clock.SetSpeed(percent: 1, _cluster.Now);

        AssertViolates("nobody is elected during a lease");
    }

    [Fact]
    public void A_false_declaration_lets_a_failover_break_a_lease()
    {
        var heartbeat = new AppendEntries(default, default, default, default) { TakesNoLease = true };
        Forge(new Message(_leader, _second, new Term(1), 1, heartbeat));
        Server(_second).Post(Input.Gone(_leader));

        AssertViolates("a fast failover breaks no lease");
    }

    [Fact]
    public void A_follower_follows_a_server_that_was_not_elected()
    {
        Forge(new Message(_third, _second, new Term(2), 1, new AppendEntries(default, default, default, default)));

        AssertViolates("a follower's view of its leader is true");
    }

    [Fact]
    public void A_leader_counts_a_round_that_was_not_answered()
    {
        RunUntil(ElectedAt + CoreSettings.HeartbeatMs);
        var round = Server(_leader).Raft.Followers[0].Round + 1;
        Forge(new Message(_second, _leader, new Term(1), 1, new AppendReply(true, default, default, round)));

        AssertViolates("a leader's view of its followers is true");
    }

    [Fact]
    public void A_candidate_counts_a_pre_vote_that_was_not_granted()
    {
        while (!_cluster.Network.Packets.Any(packet => packet.Message.Kind == MessageKind.PreVote))
            _cluster.Step();
        var request = _cluster.Network.Packets.First(packet => packet.Message.Kind == MessageKind.PreVote).Message;
        _cluster.Network.Isolate(request.From.Value, companion: 0, until: 1000);
        Forge(new Message(_leader, request.From, request.Term, request.Number, new PreVoteReply(Granted: true)));

        AssertViolates("a candidate has the pre-votes of a quorum");
    }

    [Fact]
    public void A_candidate_takes_over_although_no_leader_has_told_it_to()
    {
        Forge(new Message(_leader, _second, new Term(1), 1, default(TimeoutNow)));

        AssertViolates("a candidate has the pre-votes of a quorum");
    }

    private CoreServer Server(NodeId id) => _cluster.Servers[id.Value - 1];

    private void Forge(Message message) => Server(message.To).Post(Input.Received(message));

    private void RunUntil(int time)
    {
        while (_cluster.Now < time && !_cluster.HasEnded)
            _cluster.Step();
    }

    private void AssertViolates(string property) =>
        Assert.Equal(property, Assert.Throws<InvariantViolationException>(() => RunUntil(1000)).Invariant);
}
