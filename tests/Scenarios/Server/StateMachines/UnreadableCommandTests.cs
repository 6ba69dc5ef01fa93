using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Two builds of a state machine meet. The old one cannot read the command "new".</summary>
public sealed class UnreadableCommandTests
{
    [Theory]
    [InlineData(3, RaftOptions.HighestPriority)]
    [InlineData(3, 0)]
    [InlineData(5, RaftOptions.HighestPriority)]
    public void A_command_that_a_majority_cannot_read_stops_no_other_write(int count, int priorityOfOld) =>
        Rig.Run(async rig =>
        {
            var lab = new BuildLab(rig, count) { Configure = WithPriority };
            await lab.FoundAsync(id => 2 * id < count ? new GatedText() : OldBuild());

            var outcome = await lab[1].ProposeAsync("new");

            Assert.Equal(ProposalStatus.Unknown, outcome.Status);
            await rig.SleepAsync(2 * BuildLab.Long);
            Assert.Equal("a", (await lab[1].SubmitAsync("a")).Result);
            Assert.Empty(lab[count].Status.Faults);
            Assert.Contains(lab[count].Status.Warnings, NamesReason);

            ReplicaOptions WithPriority(ReplicaOptions options) => options.Raft.Id.Value == 1
                ? options
                : options with { Raft = options.Raft with { ElectionPriority = priorityOfOld } };
        });

    [Fact]
    public void A_submitted_command_ends_as_not_applied_and_its_retry_is_refused() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync(id => id == 1 ? new GatedText() : OldBuild());

        Assert.Equal(ProposalStatus.NotApplied, (await lab[1].SubmitAsync("new")).Status);
        var retry = await lab[1].SubmitAsync("new");

        Assert.Equal(ProposalStatus.Refused, retry.Status);
        Assert.True(NamesReason(retry.Reason!));
    });

    [Fact]
    public void A_minority_that_cannot_read_a_command_has_a_fault_and_deposes_nobody() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync(id => id < 3 ? new GatedText() : OldBuild());
        var term = lab[1].Replica.Raft.Term;

        Assert.Equal("new", (await lab[2].SubmitAsync("new")).Result);
        await rig.SleepAsync(BuildLab.Long);

        Assert.Equal(term, lab.Leader.Replica.Raft.Term);
        Assert.Contains(lab[3].Status.Faults, NamesReason);
    });

    [Fact]
    public void A_build_that_checks_only_formats_stops_before_it_and_loses_nothing() => Rig.Run(async rig =>
    {
        var (lab, old) = await RollBackAsync(rig, checksOnlyFormat: true);

        Assert.True(old.Replica.IsStopped);
        Assert.Equal("a", old.Machine.Text);
        Assert.Contains("Start that build again", Assert.Single(old.Status.Faults), StringComparison.Ordinal);
        await lab.StopAsync(3);
        Assert.Equal("anewbc", (await (await lab.StartAsync(3)).SubmitAsync("c")).Result);
    });

    [Fact]
    public void Any_other_build_applies_it_and_has_a_fault() => Rig.Run(async rig =>
    {
        var (_, old) = await RollBackAsync(rig, checksOnlyFormat: false);

        Assert.Equal("anewbc", (await old.SubmitAsync("c")).Result);
        Assert.True(NamesReason(Assert.Single(old.Status.Faults)));
    });

    private static GatedText OldBuild(bool checksOnlyFormat = false) =>
        new() { Unreadable = "new", ChecksOnlyFormat = checksOnlyFormat };

    private static bool NamesReason(string remark) => remark.Contains(GatedText.Reason, StringComparison.Ordinal);

    private static async Task<(BuildLab, BuildLab.Running)> RollBackAsync(Rig rig, bool checksOnlyFormat)
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();
        foreach (var command in (string[])["a", "new", "b"])
            await lab[3].SubmitAsync(command);
        await rig.SleepAsync(BuildLab.Long);
        await lab.StopAsync(3);
        var old = await lab.StartAsync(3, OldBuild(checksOnlyFormat));
        await rig.SleepAsync(BuildLab.Long);
        return (lab, old);
    }
}
