using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

public sealed class ReturningFollowerScenarios
{
    [Fact]
    public void A_follower_relies_on_its_leader_until_it_has_caught_up_even_if_the_log_has_all_it_needs()
    {
        var cluster = TestCluster.Of(3, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Pass(TimeSpan.FromSeconds(1));
        var leader = cluster[1].Raft;
        var third = leader.Followers.Single(follower => follower.Id == Id(3));
        Assert.False(leader.ReliesOnThisLeader(third, isConnected: true));

        cluster[3].AutoPersist = false;
        cluster.Propose(1, "a");
        cluster.Pass(2 * leader.Options.ElectionTimeout);
        Assert.True(leader.ReliesOnThisLeader(third, isConnected: true));

        cluster[3].Persist();
        cluster.Run();
        cluster.Heartbeat(1);
        Assert.False(leader.ReliesOnThisLeader(third, isConnected: true));
    }
}
