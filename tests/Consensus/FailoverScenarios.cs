using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Elections that do not wait for a time-out, because the leader refuses connections.</summary>
public sealed class FailoverScenarios
{
    private static readonly TimeSpan _moment = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Followers_that_are_refused_elect_the_first_of_them_in_one_term(int size)
    {
        var cluster = LedByFirst(size);

        LoseLeader(cluster, [.. Enumerable.Range(2, size - 1)]);

        Assert.Equal((Role.Leader, new Term(2)), (cluster[2].Raft.Role, cluster[2].Raft.Term));
    }

    [Fact]
    public void The_first_follower_asks_again_before_the_turn_of_one_that_has_noticed_later()
    {
        var cluster = LedByFirst(3);
        cluster.Isolate(1);
        cluster[2].Step(Input.Gone(Id(1)), Input.TimePassed);
        cluster.Run();
        cluster[3].Step(Input.Gone(Id(1)));

        // The turn of the third server comes after a sixth of the interval.
        cluster.Pass(cluster[3].Options.HeartbeatInterval / 7);

        Assert.Equal((Role.Leader, new Term(2)), (cluster[2].Raft.Role, cluster[2].Raft.Term));
    }

    [Fact]
    public void The_next_follower_takes_over_if_the_first_one_lacks_an_entry()
    {
        var cluster = LedByFirst(3);
        cluster.Isolate(2);
        cluster.Propose(1, "committed");

        LoseLeader(cluster, 2, 3);

        Assert.Equal((Role.Leader, new Term(2)), (cluster[3].Raft.Role, cluster[3].Raft.Term));
    }

    [Fact]
    public void A_follower_with_a_lower_priority_lets_the_next_one_go_first()
    {
        var cluster = TestCluster.Of(3, options => PreVoteScenarios.Both(options) with
        {
            ElectionPriority = RaftOptions.HighestPriority - (options.Id == Id(2) ? 1 : 0),
        });
        Start(cluster, 3);

        LoseLeader(cluster, 2, 3);

        Assert.Equal((Role.Leader, new Term(2)), (cluster[3].Raft.Role, cluster[3].Raft.Term));
    }

    [Fact]
    public void A_follower_that_has_granted_a_pre_vote_stands_only_after_a_heartbeat_interval()
    {
        var cluster = LedByFirst(3);
        var interval = cluster[3].Options.HeartbeatInterval;
        cluster.Lose = message => message.From != Id(2) || message.To != Id(3);
        cluster[3].Step(Input.Gone(Id(1)));
        cluster[2].Step(Input.Gone(Id(1)), Input.TimePassed);
        cluster.Run();
        // The candidate would repeat its request, and get more time.
        cluster.Lose = _ => true;

        cluster.Pass(interval / 2);
        Assert.Equal(Role.Follower, cluster[3].Raft.Role);
        cluster.Pass(interval);
        Assert.Equal(Role.PreCandidate, cluster[3].Raft.Role);
    }

    [Fact]
    public void A_voter_that_was_not_refused_keeps_waiting()
    {
        var cluster = LedByFirst(3);

        LoseLeader(cluster, 2);

        Assert.Equal((Role.PreCandidate, new Term(1)), (cluster[2].Raft.Role, cluster[2].Raft.Term));
        Assert.Equal(Id(1), cluster[3].Raft.Leader);
    }

    [Fact]
    public void A_leader_that_may_hold_a_lease_is_waited_for()
    {
        var cluster = LedByFirst(3, leases: true);

        LoseLeader(cluster, 2, 3);

        Assert.All([2, 3], id => Assert.Equal(Id(1), cluster[id].Raft.Leader));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void Only_a_server_that_has_never_had_a_leader_starts_without_a_wait(long term, bool isAtOnce)
    {
        var server = new TestServer(1, 3, Recovered(term), configure: PreVoteScenarios.Both);

        server.Step(Input.Gone(NodeId.None), Input.TimePassed);

        Assert.Equal(isAtOnce ? Role.PreCandidate : Role.Follower, server.Raft.Role);
    }

    private static TestCluster LedByFirst(int size, bool leases = false)
    {
        var cluster = TestCluster.Of(size, options => PreVoteScenarios.Both(options) with { LeaseReads = leases });
        Start(cluster, size);
        return cluster;
    }

    private static void Start(TestCluster cluster, int size)
    {
        for (var id = 1; id <= size; id++)
            cluster[id].Step(Input.Gone(NodeId.None));
        cluster.Pass(_moment);
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
    }

    private static void LoseLeader(TestCluster cluster, params int[] refused)
    {
        cluster.Isolate(1);
        foreach (var id in refused)
            cluster[id].Step(Input.Gone(Id(1)));
        cluster.Pass(_moment);
    }
}
