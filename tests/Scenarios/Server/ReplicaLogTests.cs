using RaftKv.Consensus;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The troubles that an operator must learn of.</summary>
public sealed class ReplicaLogTests
{
    [Fact]
    public void A_leader_logs_a_silent_follower_its_return_and_the_loss_of_all() => LabReplica.Run(async (rig, lab) =>
    {
        await lab.LeadAsync();
        AssertLoggedOnce(rig, "n2 hands over");

        for (var heartbeats = 0; heartbeats < 6; heartbeats++)
        {
            await lab.AcknowledgeAsync(2);
            await rig.SleepAsync(lab.Raft.Options.HeartbeatInterval);
        }

        AssertLoggedOnce(rig, "no answer from n3");
        await lab.AcknowledgeAsync(3);
        await rig.SleepAsync(lab.Raft.Options.HeartbeatInterval);
        AssertLoggedOnce(rig, "n3 again");
        await rig.SleepAsync(LabCluster.ElectionTimeout * 3);
        AssertLoggedOnce(rig, "no quorum");
    });

    [Fact]
    public void A_follower_logs_a_second_leader_a_silent_one_and_its_own_pause() => LabReplica.Run(async (rig, lab) =>
    {
        await lab.FollowAsync(new NodeId(3), new Term(1));

        await lab.FollowAsync(new NodeId(2), new Term(1));
        AssertLoggedOnce(rig, "which n3 leads");
        await rig.SleepAsync(LabCluster.ElectionTimeout * 2);
        AssertLoggedOnce(rig, "n3 was silent");
        rig.Host.Time.Skip(LabCluster.ElectionTimeout);
        await rig.SleepAsync(Rig.Moment);
        AssertLoggedOnce(rig, "was not running");
    });

    private static void AssertLoggedOnce(Rig rig, string words) =>
        Assert.Single(rig.Lines, line => $"{line}".Contains(words, StringComparison.Ordinal));
}
