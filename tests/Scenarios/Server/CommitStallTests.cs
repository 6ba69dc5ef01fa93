using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The status tells a cluster that does not commit from one that is busy or idle.</summary>
public sealed class CommitStallTests
{
    private static readonly TimeSpan _long = TimeSpan.FromSeconds(8);

    [Fact]
    public void A_cluster_is_unhealthy_while_it_does_not_commit() => BacklogLab.Run(async lab =>
    {
        lab.SlowDisks(lab.Followers, flushMs: 10_000);
        var put = lab.PutAsync("k", 1);
        await lab.Rig.SleepAsync(_long);

        Assert.NotNull(ProblemOf(lab));
        var status = AdministrationService.StatusOf(lab.Leader.Node, lab.Leader.Replica);
        Assert.Contains("the cluster does not commit", Assert.Single(status.Faults));

        await put;
        Assert.Null(ProblemOf(lab));
    });

    [Theory]
    [InlineData(1, 400_000)]
    [InlineData(40, 10_000)]
    public void A_cluster_is_healthy_when_idle_and_behind_full_links(int writers, int bytes) =>
        BacklogLab.Run(async lab =>
        {
            lab.LimitLinks(50_000);
            await lab.Rig.SleepAsync(_long);

            var writes = lab.WriteAsync(writers, rounds: 1, bytes);

            while (!writes.IsCompleted)
            {
                Assert.Null(ProblemOf(lab));
                await lab.Rig.SleepAsync(Rig.Moment);
            }

            await writes;
        });

    private static string? ProblemOf(BacklogLab lab)
    {
        var status = new ClusterStatus();
        status.Add(lab.Cluster.Servers.Select(server => new ServerAnswer(
            server.Node.Options.Address, AdministrationService.StatusOf(server.Node, server.Replica), null)));
        return status.Problem();
    }
}
