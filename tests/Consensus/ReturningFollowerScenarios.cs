using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

public sealed class ReturningFollowerScenarios
{
    private static readonly TimeSpan _timeout = new RaftOptions { Id = Id(1) }.ElectionTimeout;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_that_is_back_relies_on_its_leader_until_it_has_caught_up_but_not_for_ever(bool catchesUp)
    {
        var cluster = TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Pass(TimeSpan.FromSeconds(1));
        var leader = cluster[1].Raft;
        var third = leader.Followers.Single(follower => follower.Id == Id(3));
        cluster.Isolate(3);
        cluster.Propose(1, "a");
        cluster.Pass(2 * _timeout);

        cluster[3].AutoPersist = false;
        cluster.Heal();
        cluster.Pass(2 * _timeout);
        Assert.True(leader.ReliesOnThisLeader(third, isConnected: true));

        if (catchesUp)
            cluster[3].Persist();
        cluster.Pass(catchesUp ? _timeout : 30 * _timeout);
        Assert.False(leader.ReliesOnThisLeader(third, isConnected: true));
    }
}
