using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Any member takes a command, and says exactly what has become of it.</summary>
public sealed class SubmissionTests
{
    [Fact]
    public void Each_member_returns_the_result_and_a_follower_still_refuses_a_proposal() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();

        Assert.Equal("a", (await lab[1].SubmitAsync("a")).Result);
        Assert.Equal("ab", (await lab[2].SubmitAsync("b")).Result);
        Assert.Equal("abc", (await lab[3].SubmitAsync("c")).Result);
        Assert.Equal(ProposalStatus.NotLeader, (await lab[2].ProposeAsync("d")).Status);
    });

    [Fact]
    public void A_command_waits_for_the_first_leader() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        var waiting = (await lab.StartAsync(1)).SubmitAsync("a");
        await rig.SleepAsync(BuildLab.Long);

        await lab.StartAsync(2);

        Assert.Equal("a", (await waiting).Result);
    });

    [Fact]
    public void The_only_voter_takes_a_proposal_right_after_its_start() => Rig.Run(async rig =>
    {
        var alone = await new BuildLab(rig, count: 1).StartAsync(1);

        var (first, second) = (alone.ProposeAsync("a"), alone.ProposeAsync("b"));

        Assert.Equal(("a", "ab"), ((await first).Result, (await second).Result));
    });

    [Fact]
    public void A_command_that_finds_no_leader_in_time_is_never_applied() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        var alone = await lab.StartAsync(1);
        var began = rig.Now;

        var outcome = await alone.SubmitAsync("a");

        Assert.Equal(ProposalStatus.NotLeader, outcome.Status);
        Assert.InRange((rig.Now - began).TotalSeconds, 13, 13.1);
        await lab.StartAsync(2);
        Assert.Equal("b", (await alone.SubmitAsync("b")).Result);
    });

    [Fact]
    public void A_command_that_is_applied_too_late_is_unknown() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();
        lab[2].Machine.Hold();

        var outcome = await lab[2].SubmitAsync("a", TimeSpan.FromSeconds(1));

        Assert.Equal((ProposalStatus.Unknown, "a"), (outcome.Status, lab[1].Machine.Text));
    });

    [Fact]
    public void No_command_fails_or_counts_twice_while_the_leadership_moves() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();
        var calls = new List<Task<ProposalOutcome<string>>>();

        for (var round = 0; round < 300; round++)
        {
            calls.AddRange(lab.All.Select(each => each.SubmitAsync("x")));
            if (round % 100 == 10)
                _ = lab.Leader.Replica.TransferAsync();
            await rig.SleepAsync(Rig.Ms(1));
        }

        await rig.SleepAsync(BuildLab.Long);
        Assert.All(calls, call => Assert.Equal(ProposalStatus.Applied, call.Result.Status));
        Assert.Equal(Enumerable.Range(1, 900), calls.Select(call => call.Result.Result!.Length).Order());
        Assert.True(lab[1].Replica.Raft.Term.Value >= 4);
    });

    [Fact]
    public void A_leader_appends_no_copy_and_nothing_of_a_stranger_or_for_another_term() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig);
        await lab.FoundAsync();
        var (raft, node) = (lab[2].Replica.Raft, lab[2].Node);
        var link = node.Links.LinkTo(raft.Leader, raft.Configuration)!;

        link.Send(new ForwardedCommand(raft.Term, 1, "a"u8.ToArray()), GroupId.First, node.Incarnations.Stamp);
        link.Send(new ForwardedCommand(raft.Term, 1, "a"u8.ToArray()), GroupId.First, node.Incarnations.Stamp);
        link.Send(new ForwardedCommand(raft.Term.Next, 2, "b"u8.ToArray()), GroupId.First, node.Incarnations.Stamp);
        ((IReplica)lab[1].Replica).Receive(new NodeId(9), new ForwardedCommand(raft.Term, 3, "c"u8.ToArray()));
        await rig.SleepAsync(BuildLab.Long);

        Assert.Equal("a", lab[1].Machine.Text);
    });

    [Fact]
    public void Waiting_commands_have_a_bound_and_end_with_their_server() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig) { Configure = options => options with { MaxLogBytes = 1 << 20 } };
        var alone = await lab.StartAsync(1);

        var waiting = alone.SubmitAsync(new string('x', 1 << 20));

        Assert.Equal(ProposalStatus.Busy, (await alone.SubmitAsync("a")).Status);
        await lab.StopAsync(1);
        Assert.Equal(ProposalStatus.NotLeader, (await waiting).Status);
    });
}
