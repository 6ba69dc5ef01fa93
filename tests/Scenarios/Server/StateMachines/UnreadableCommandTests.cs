using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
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
    public void Two_preferred_servers_with_such_a_command_do_not_take_turns_forever() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 5)
        {
            Configure = options => options.Raft.Id.Value <= 2
                ? options
                : options with { Raft = options.Raft with { ElectionPriority = 0 } },
        };
        await lab.FoundAsync(id => id <= 2 ? new GatedText() : OldBuild());

        await lab[1].ProposeAsync("new");
        await rig.SleepAsync(2 * BuildLab.Long);

        Assert.Equal("a", (await lab[5].SubmitAsync("a")).Result);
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
    public void A_server_that_is_held_up_refuses_its_calls_and_applies_none_later() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync(id => id < 3 ? new GatedText() : OldBuild());
        await lab[1].SubmitAsync("new");
        await rig.SleepAsync(BuildLab.Long);

        var outcome = await lab[3].SubmitAsync("a");
        var read = lab[3].Replica.QueryAsync(default);
        await rig.SleepAsync(BuildLab.Long);

        Assert.Equal(ProposalStatus.NotApplied, outcome.Status);
        Assert.True(NamesReason(outcome.Reason!));
        Assert.True(read.IsCompleted);
        Assert.Equal(ReadStatus.Busy, (await read).Outcome.Status);
        Assert.Equal("newb", (await lab[1].SubmitAsync("b")).Result);
    });

    [Fact]
    public void A_call_that_the_leader_has_placed_behind_the_command_ends_as_unknown() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync(id => id < 3 ? new GatedText() : OldBuild());

        _ = lab[1].ProposeAsync("new");
        var outcome = await lab[3].SubmitAsync("a");

        Assert.Equal(ProposalStatus.Unknown, outcome.Status);
        Assert.True(NamesReason(outcome.Reason!));
        Assert.Equal("newab", (await lab[1].SubmitAsync("b")).Result);
    });

    [Fact]
    public void A_call_outlasts_a_command_that_may_still_be_replaced() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync(id => id == 1 ? new GatedText() : OldBuild());
        await lab.StopAsync(2);
        _ = lab[1].ProposeAsync("new");
        await rig.SleepAsync(BuildLab.Long);

        var call = lab[3].SubmitAsync("a", timeout: 10 * BuildLab.Long);
        await lab.StartAsync(2, OldBuild());

        Assert.Equal("a", (await call).Result);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_snapshot_takes_an_old_build_past_the_command_unless_its_restore_refuses(bool refuses) =>
        Rig.Run(async rig =>
        {
            var lab = new BuildLab(rig) { Configure = BuildLab.WithFrequentSnapshots };
            var old = new GatedText { Unreadable = "new", ChecksSnapshots = refuses };
            await lab.FoundAsync(id => id < 3 ? new GatedText() : old);
            await lab[1].SubmitAsync("new");

            await lab.WritePastSnapshotAsync(1);

            Assert.Equal(refuses, lab[3].Replica.IsStopped);
            Assert.Equal(refuses, lab[3].Status.Faults.Any(NamesReason));
            if (refuses)
            {
                await lab.StopAsync(3);
                await lab.StartAsync(3);
                await rig.SleepAsync(BuildLab.Long);
            }

            Assert.Equal(lab[1].Machine.Text + "a", (await lab[3].SubmitAsync("a")).Result);
        });

    [Fact]
    public void A_recovery_by_an_old_build_is_refused_and_loses_nothing() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1);
        await (await lab.StartAsync(1)).SubmitAsync("new");
        await lab.StopAsync(1);
        var self = new Member(new NodeId(1), "host:1", MemberRole.Voter);

        using (var recovery = await ClusterRecovery.OpenAsync(
            SimCluster.ClusterId, self, new(), lab.DiskOf(1), rig.Platform.Entropy))
        {
            var refusal = await Assert.ThrowsAsync<InvalidDataException>(
                () => recovery.AddAsync(GroupId.First, new RefusingAll()));
            Assert.Contains("start that build again", refusal.Message, StringComparison.Ordinal);
        }

        Assert.Equal("newa", (await (await lab.StartAsync(1)).SubmitAsync("a")).Result);
    });

    [Fact]
    public void A_build_that_is_rolled_back_stops_before_it_and_loses_nothing() => Rig.Run(async rig =>
    {
        var (lab, old) = await RollBackAsync(rig);

        Assert.True(old.Replica.IsStopped);
        Assert.Equal("a", old.Machine.Text);
        Assert.Contains("start that build again", Assert.Single(old.Status.Faults), StringComparison.Ordinal);
        await lab.StopAsync(3);
        Assert.Equal("anewbnewc", (await (await lab.StartAsync(3)).SubmitAsync("c")).Result);
    });

    [Fact]
    public void The_setting_that_the_refusal_names_accepts_the_stored_commands_and_no_later_one() =>
        Rig.Run(async rig =>
        {
            var (lab, old) = await RollBackAsync(rig);
            var last = long.Parse(Assert.Single(old.Status.Faults).TrimEnd('.').Split(' ')[^1], provider: null);
            await lab.StopAsync(3);
            lab.Configure = options => options with { AcceptRefusedThroughEntry = last };

            var stricter = await lab.StartAsync(3, OldBuild());

            Assert.Equal("anewbnewc", (await stricter.SubmitAsync("c")).Result);
            Assert.Empty(stricter.Status.Faults);
            await lab[1].SubmitAsync("new");
            await rig.SleepAsync(BuildLab.Long);
            Assert.Contains(stricter.Status.Faults, NamesReason);
        });

    [Fact]
    public void The_setting_also_accepts_a_command_that_the_server_has_missed() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();
        await lab.StopAsync(3);
        await lab[1].SubmitAsync("new");
        lab.Configure = options => options with { AcceptRefusedThroughEntry = lab[1].Replica.Applied.Value };

        Assert.Equal("newa", (await (await lab.StartAsync(3, OldBuild())).SubmitAsync("a")).Result);
    });

    [Theory]
    [InlineData(1, ProposalStatus.NotApplied)]
    [InlineData(2, ProposalStatus.Refused)]
    public void A_check_that_throws_on_the_command_of_another_build_stops_no_server(int newer, ProposalStatus status) =>
        Rig.Run(async rig =>
        {
            var lab = new BuildLab(rig);
            await lab.FoundAsync(id => id == newer ? new GatedText() : ThrowingBuild());

            Assert.Equal(status, (await lab[newer].SubmitAsync("new")).Status);
            Assert.Equal("a", (await lab[3].SubmitAsync("a")).Result);
        });

    [Fact]
    public void A_check_that_throws_on_a_stored_command_has_refused_it() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1);
        await (await lab.StartAsync(1)).SubmitAsync("new");
        await lab.StopAsync(1);

        var stricter = await lab.StartAsync(1, ThrowingBuild());

        Assert.NotEqual(ProposalStatus.Applied, (await stricter.SubmitAsync("a")).Status);
        Assert.True(NamesReason(Assert.Single(stricter.Status.Faults)));
    });

    [Fact]
    public void A_slow_machine_is_asked_once_about_each_stored_command() => Rig.Run(async rig =>
    {
        const int Count = 100;
        var lab = new BuildLab(rig, count: 1);
        await lab.FoundAsync();
        await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => lab[1].ProposeAsync("x")).ToArray());
        await lab.StopAsync(1);
        var slow = (await lab.StartAsync(1)).Machine;

        slow.Hold();
        for (var step = 0; step < 2 * Count; step++)
        {
            await rig.SleepAsync(Rig.Ms(20));
            slow.Step();
        }

        Assert.Equal((Count, Count), (slow.Text.Length, slow.Checks));
    });

    private static GatedText ThrowingBuild() => new() { Unreadable = "new", CheckThrows = true };

    private static GatedText OldBuild() => new() { Unreadable = "new" };

    private static bool NamesReason(string remark) => remark.Contains(GatedText.Reason, StringComparison.Ordinal);

    private static async Task<(BuildLab, BuildLab.Running)> RollBackAsync(Rig rig)
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();
        foreach (var command in (string[])["a", "new", "b", "new"])
            await lab[3].SubmitAsync(command);
        await rig.SleepAsync(BuildLab.Long);
        await lab.StopAsync(3);
        var old = await lab.StartAsync(3, OldBuild());
        await rig.SleepAsync(BuildLab.Long);
        return (lab, old);
    }

    private sealed class RefusingAll : IStateMachine<string>
    {
        public string? WhyUnreadable(ReadOnlyMemory<byte> command) => GatedText.Reason;

        public string Apply(LogIndex index, ReadOnlyMemory<byte> command) => "";

        public string Query(ReadOnlyMemory<byte> query) => "";

        public ISnapshotCut Cut() => SmallState.Cut(Array.Empty<byte>());

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });
    }
}
