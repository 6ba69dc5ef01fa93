using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>A build without <c>ChecksOnlyFormat</c> has applied the stored command "new", which it refuses.</summary>
public sealed class SuspectStateTests
{
    private const string Mark = "suspect-0";
    private const int EntriesPerSnapshot = 20;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_fault_outlasts_a_snapshot_and_a_start_of_any_build(bool isNewBuild) => Rig.Run(async rig =>
    {
        var lab = await RollBackAsync(rig, 3);
        await WritePastSnapshotAsync(rig, lab[3]);

        await RestartAsync(rig, lab, 3, isNewBuild ? new GatedText() : OldBuild());

        Assert.Contains(Mark, Assert.Single(lab[3].Status.Faults), StringComparison.Ordinal);
    });

    [Fact]
    public void The_new_build_ends_the_fault_while_the_command_is_still_in_the_log() => Rig.Run(async rig =>
    {
        var lab = await RollBackAsync(rig, 3);

        await RestartAsync(rig, lab, 3, new GatedText());

        Assert.Empty(lab[3].Status.Faults);
    });

    [Fact]
    public void The_snapshot_of_a_sound_leader_ends_the_fault_for_good() => Rig.Run(async rig =>
    {
        var lab = await RollBackAsync(rig, 3);
        await WritePastSnapshotAsync(rig, lab[3]);
        await lab.StopAsync(3);
        await WritePastSnapshotAsync(rig, lab[1]);

        await lab.StartAsync(3);
        await rig.SleepAsync(BuildLab.Long);
        Assert.Empty(lab[3].Status.Faults);
        await RestartAsync(rig, lab, 3, new GatedText());

        Assert.Empty(lab[3].Status.Faults);
        Assert.DoesNotContain(Mark, await lab.DiskOf(3).ListAsync());
    });

    [Fact]
    public void A_suspect_leader_hands_over_before_it_sends_a_snapshot() => Rig.Run(async rig =>
    {
        var lab = await RollBackAsync(rig, 3);
        await lab.StopAsync(2);
        await WritePastSnapshotAsync(rig, lab[3]);

        // The first hand-over makes the next one wait, unless a snapshot is needed.
        await lab[1].Replica.TransferAsync(new NodeId(3));
        await rig.SleepAsync(BuildLab.Long);
        Assert.Same(lab[1], lab.Leader);
        for (var round = 0; round < 5; round++)
        {
            await lab[1].Replica.TransferAsync(new NodeId(3));
            await rig.SleepAsync(Rig.Ms(500));
        }

        await lab.StartAsync(2);
        await rig.SleepAsync(BuildLab.Long);

        Assert.Same(lab[1], lab.Leader);
        Assert.Contains("restore", lab[2].Machine.Calls);
        Assert.Empty(lab[2].Status.Faults);
    });

    [Fact]
    public void A_server_that_needs_the_snapshot_of_a_suspect_leader_gets_the_fault_with_it() => Rig.Run(async rig =>
    {
        var lab = await RollBackAsync(rig, 3);
        await lab.StopAsync(2);
        await WritePastSnapshotAsync(rig, lab[3]);
        await lab.StopAsync(1);

        await lab.StartAsync(2);
        await rig.SleepAsync(2 * BuildLab.Long);

        Assert.Equal(ProposalStatus.Applied, (await lab[2].SubmitAsync("a")).Status);
        Assert.Single(lab[2].Status.Faults);
        await RestartAsync(rig, lab, 2, new GatedText());
        Assert.Contains(Mark, Assert.Single(lab[2].Status.Faults), StringComparison.Ordinal);
    });

    [Theory]
    [InlineData(1, 2)]
    [InlineData(1, 3)]
    [InlineData(1, 2, 3)]
    public void A_backup_comes_from_a_suspect_server_only_if_that_leads(params int[] suspects) => Rig.Run(async rig =>
    {
        var lab = await RollBackAsync(rig, suspects);
        await using var clerk = new Clerk(
            rig.Platform, new() { ClusterId = SimCluster.ClusterId, Endpoints = ["host:1"] });

        var saved = await StoreBackup.SaveAsync(clerk, lab.DiskOf(9), "backup");

        Assert.Equal(suspects.Length == 3, lab.Leader.Status.IsSuspect);
        Assert.Equal(lab.Leader.Node.Options.Address, Assert.Single(saved).Server);
    });

    [Fact]
    public void A_cluster_with_a_stricter_limit_keeps_its_leader_replaces_a_member_and_gets_healthy() =>
        Rig.Run(async rig =>
        {
            var lab = await RollBackAsync(rig, 1, 2, 3);
            var term = lab.Leader.Replica.Raft.Term;
            await WritePastSnapshotAsync(rig, lab[1]);
            Assert.Equal(term, lab.Leader.Replica.Raft.Term);
            Assert.All(lab.All, server => Assert.Single(server.Status.Faults));

            await lab.StopAsync(3);
            await lab.StartAsync(4, OldBuild());
            await ChangeAsync(new(MemberChangeKind.Remove, new NodeId(3)));
            await ChangeAsync(new(MemberChangeKind.AddLearner, new NodeId(4), "host:4"));
            await ChangeAsync(new(MemberChangeKind.Promote, new NodeId(4)));
            foreach (var id in (int[])[1, 2, 4])
            {
                await lab.StopAsync(id);
                await lab.DiskOf(id).DeleteAsync(Mark);
                await lab.StartAsync(id, OldBuild());
                await rig.SleepAsync(BuildLab.Long);
            }

            Assert.All(lab.All, server => Assert.Empty(server.Status.Faults));
            Assert.Equal(lab[1].Machine.Text + "a", (await lab[4].SubmitAsync("a")).Result);

            async Task ChangeAsync(MemberChange change)
            {
                await rig.SleepAsync(BuildLab.Long);
                Assert.Equal(ProposalStatus.Applied, (await lab.Leader.Replica.ChangeMembershipAsync([change])).Status);
            }
        });

    internal static ReplicaOptions WithFrequentSnapshots(ReplicaOptions options) =>
        options with { SnapshotEveryEntries = EntriesPerSnapshot, SnapshotLogPercent = 0, TrailingEntries = 0 };

    internal static async Task WritePastSnapshotAsync(Rig rig, BuildLab.Running server)
    {
        for (var written = 0; written < 2 * EntriesPerSnapshot; written++)
            await server.SubmitAsync("x");
        await rig.SleepAsync(BuildLab.Long);
    }

    private static GatedText OldBuild() => new() { Unreadable = "new" };

    private static async Task<BuildLab> RollBackAsync(Rig rig, params int[] servers)
    {
        var lab = new BuildLab(rig) { Configure = WithFrequentSnapshots };
        await lab.FoundAsync();
        await lab[1].SubmitAsync("new");
        await rig.SleepAsync(BuildLab.Long);
        foreach (var id in servers)
            await RestartAsync(rig, lab, id, OldBuild());
        return lab;
    }

    private static async Task RestartAsync(Rig rig, BuildLab lab, int id, GatedText build)
    {
        await lab.StopAsync(id);
        await lab.StartAsync(id, build);
        await rig.SleepAsync(BuildLab.Long);
    }
}
