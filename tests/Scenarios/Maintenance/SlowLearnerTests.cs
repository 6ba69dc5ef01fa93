using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A learner that applies each entry at once, but needs a long time to receive the log.</summary>
public sealed class SlowLearnerTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_promotion_outlasts_its_timeout_while_the_learner_receives_entries() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = true,
            Configure = each => each with
            {
                Replica = each.Replica with
                {
                    Raft = LabCluster.WithTimeout(each, _timeout).Replica.Raft with
                    {
                        MaxAppendBytes = 1,
                        MaxInflightAppends = 1,
                    },
                },
            },
        };
        await cluster.StartAsync();
        var (leader, learner) = (cluster.Leader, cluster.Follower);
        var id = learner.Replica.Raft.Id;
        await using var clerk = new Clerk(rig.Platform, new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [cluster.AddressOf(leader.Replica.Raft.Id.Value)],
            OperationTimeout = _timeout * 5,
        });
        await clerk.ChangeMembersAsync([new(MemberChangeKind.Demote, id)]);
        rig.World.Network.Link(cluster.HostOf(leader).Index, cluster.HostOf(learner).Index).ExtraLatency = _timeout / 5;
        for (var write = 0; write < 200; write++)
            await clerk.PutAsync("k", "v");
        await rig.SleepAsync(_timeout * 10);
        Assert.False(learner.Replica.Condition.IsCurrent);
        using var progress = new StringWriter();

        var members = await SettledChange.PromoteAsync(clerk, id, progress, default);

        Assert.True(members?.IsVoter(id), $"{progress}");
        Assert.Contains("it has the entries up to", $"{progress}", StringComparison.Ordinal);
    });
}
