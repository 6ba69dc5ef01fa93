using System.Text;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>The promises of <see cref="IAsyncStateMachine{TResult}"/>, on nodes without a host.</summary>
public sealed class AsyncMachineTests
{
    private const int LogBytes = 64 * 1024;

    private static readonly TimeSpan _long = TimeSpan.FromSeconds(5);

    [Fact]
    public void Slow_calls_keep_their_order_and_the_leader_and_another_group_goes_on() => Rig.Run(async rig =>
    {
        var (leader, all) = await FoundAsync(rig, count: 3);
        var (side, _) = await StartGroupAsync(rig, [.. all.Select(member => member.Node)], new GroupId(1));
        var term = leader.Replica.Raft.Term;
        Array.ForEach(all, member => member.Machine.Hold());

        var first = leader.ProposeAsync("a");
        var second = leader.ProposeAsync("b");
        await rig.SleepAsync(_long);
        var read = all.First(member => member != leader).Replica.QueryAsync(default);
        await rig.SleepAsync(_long);

        Assert.Equal("x", (await side.ProposeAsync("x")).Result);
        Assert.False(first.IsCompleted || read.IsCompleted);
        Array.ForEach(all, member => member.Machine.Release());
        Assert.Equal(("a", "ab", "ab"), ((await first).Result, (await second).Result, (await read).Answer));
        Assert.All(all, member => Assert.Equal(term, member.Replica.Raft.Term));
    });

    [Theory]
    [InlineData(1_000, 3)]
    [InlineData(1_000, 1)]
    [InlineData(1, 1)]
    public void A_slow_leader_answers_Busy_before_its_log_or_its_callers_fill_the_heap(int bytes, int count) =>
        Rig.Run(async rig =>
        {
            const int LargeLogBytes = 1 << 20;
            var (leader, all) = await FoundAsync(rig, count, options => options with { MaxLogBytes = LargeLogBytes });
            var term = leader.Replica.Raft.Term;
            Array.ForEach(all, member => member.Machine.Hold());
            var waiting = new List<Task<ProposalOutcome<string>>>();

            while (waiting is [] or [.., { IsCompleted: false }] && waiting.Count < 5_000)
            {
                waiting.Add(leader.ProposeAsync(new string('x', bytes)));
                if (waiting.Count % 10 == 0)
                    await rig.SleepAsync(Rig.Ms(2));
            }

            await rig.SleepAsync(_long);
            Assert.True(waiting[^1] is { IsCompleted: true, Result.Status: ProposalStatus.Busy });
            Assert.InRange(waiting.Count, 900, 4_000);
            Assert.All(all, member => Assert.InRange(member.Replica.Raft.Log.PayloadBytes, 0, 1.1 * LargeLogBytes));
            Array.ForEach(all, member => member.Machine.Release());
            Assert.Equal(bytes * (waiting.Count - 1), (await waiting[^2]).Result!.Length);
            await rig.SleepAsync(_long);
            Assert.Equal(ProposalStatus.Applied, (await leader.ProposeAsync("again")).Status);
            Assert.Equal(term, leader.Replica.Raft.Term);
        });

    [Fact]
    public void Queries_that_pile_up_get_Busy_and_a_cancelled_one_does_not_run() => Rig.Run(async rig =>
    {
        var (alone, _) = await FoundAsync(rig, count: 1);
        alone.Machine.Hold();
        using var givenUp = new CancellationTokenSource();
        var running = alone.Replica.QueryAsync(default);
        var cancelled = alone.Replica.QueryOrCancelAsync(new byte[2 << 20], givenUp.Token);
        await rig.SleepAsync(Rig.Moment);

        var refused = alone.Replica.QueryAsync(default);
        givenUp.Cancel();
        alone.Machine.Release();

        Assert.Equal(ReadStatus.Busy, (await refused).Outcome.Status);
        Assert.Equal(ReadStatus.Ready, (await running).Outcome.Status);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.Equal(["clear", "query"], alone.Machine.Calls);
    });

    [Fact]
    public void A_slow_follower_keeps_a_short_log_and_restores_only_after_its_running_call() => Rig.Run(async rig =>
    {
        var (leader, all) = await FoundAsync(rig, count: 3);
        var slow = all.First(member => member != leader);
        slow.Machine.Hold();

        for (var i = 0; i < 40; i++)
        {
            await leader.ProposeAsync(new string((char)('a' + (i % 26)), LogBytes / 8));
            await rig.SleepAsync(Rig.Moment);
            Assert.InRange(slow.Replica.Raft.Log.PayloadBytes, 0, 2 * LogBytes);
        }

        await rig.UntilAsync(() => slow.Replica.State.IsRestoring, _long);
        Assert.Equal(["clear", "apply"], slow.Machine.Calls);
        slow.Machine.Release();
        Assert.Equal(leader.Machine.Text, (await slow.Replica.QueryAsync(default)).Answer);
        Assert.Equal("restore", slow.Machine.Calls[2]);
    });

    [Theory]
    [InlineData(3)]
    [InlineData(LogBytes)]
    public void A_state_that_outlasts_a_stop_gets_no_command_twice(int bytes) => Rig.Run(async rig =>
    {
        var (alone, _) = await FoundAsync(rig, count: 1);
        var text = new string('a', bytes);
        await alone.ProposeAsync(text);
        await rig.SleepAsync(Rig.Moment);
        await alone.ProposeAsync("b");
        await alone.Node.StopGroupAsync(GroupId.First);

        var again = await alone.Node.StartGroupAsync(GroupId.First, OptionsOf(alone.Node), alone.Machine);
        await rig.SleepAsync(_long);

        Assert.Equal(text + "b", (await again.QueryAsync(default)).Answer);
        Assert.Equal(bytes == LogBytes, alone.Machine.Calls.Contains("restore"));
    });

    [Fact]
    public void A_stop_cancels_the_running_call_waits_for_it_and_begins_no_other() => Rig.Run(async rig =>
    {
        var (alone, _) = await FoundAsync(rig, count: 1);
        alone.Machine.Hold();
        var running = alone.Replica.QueryAsync(default);
        var queued = alone.Replica.QueryAsync(default);
        await rig.SleepAsync(Rig.Moment);
        var command = alone.ProposeAsync("a");
        await rig.SleepAsync(Rig.Moment);

        var stop = alone.Node.StopGroupAsync(GroupId.First);
        await rig.SleepAsync(_long);

        Assert.True(alone.Machine.LastToken.IsCancellationRequested);
        Assert.False(stop.IsCompleted);
        alone.Machine.Release();
        await stop;
        Assert.Equal(ReadStatus.Ready, (await running).Outcome.Status);
        Assert.Equal(ReadStatus.NoLeader, (await queued).Outcome.Status);
        Assert.Equal(ProposalStatus.Unknown, (await command).Status);
        Assert.Equal(["clear", "query"], alone.Machine.Calls);
    });

    [Fact]
    public void An_exception_of_a_query_fails_its_caller_and_that_of_a_command_the_replica() => Rig.Run(async rig =>
    {
        var (alone, _) = await FoundAsync(rig, count: 1);
        Exception? fault = null;
        alone.Replica.Failed += failure => fault = failure;

        await Assert.ThrowsAsync<FormatException>(
            () => alone.Replica.QueryAsync(Encoding.UTF8.GetBytes(GatedText.Fatal)));
        Assert.Equal("a", (await alone.ProposeAsync("a")).Result);
        alone.Machine.Hold();
        var fatal = alone.ProposeAsync(GatedText.Fatal);
        await rig.SleepAsync(Rig.Moment);
        alone.Machine.Release();

        Assert.Equal(ProposalStatus.Unknown, (await fatal).Status);
        await rig.UntilAsync(() => fault is FormatException, Rig.Moment);
        var named = $"the command in entry {alone.Replica.Applied.Next} has thrown FormatException";
        Assert.Contains(rig.Lines, line => $"{line}".Contains(named, StringComparison.Ordinal));
    });

    [Fact]
    public void A_full_disk_ends_the_calls_under_way_and_a_refused_one_never_reaches_the_machine() =>
        Rig.Run(async rig =>
        {
            var (alone, _) = await FoundAsync(rig, count: 1);
            alone.Machine.Hold();
            var proposed = alone.ProposeAsync("a");
            var submitted = alone.SubmitAsync("b");
            await rig.SleepAsync(Rig.Moment);
            var query = alone.Replica.QueryAsync(default);

            alone.Machine.WaitsForDiskSpace = true;
            await rig.UntilAsync(() => proposed.IsCompleted && submitted.IsCompleted && query.IsCompleted, _long);

            Assert.Equal(ProposalStatus.Unknown, (await proposed).Status);
            Assert.Equal(ProposalStatus.Unknown, (await submitted).Status);
            Assert.Equal(ReadStatus.Busy, (await query).Outcome.Status);
            Assert.Equal(ProposalStatus.Busy, (await alone.ProposeAsync("x")).Status);
            Assert.Equal(ProposalStatus.Busy, (await alone.SubmitAsync("y")).Status);
            alone.Machine.WaitsForDiskSpace = false;
            alone.Machine.Release();
            await rig.SleepAsync(_long);
            Assert.Equal("abc", (await alone.ProposeAsync("c")).Result);
            Assert.DoesNotContain("query", alone.Machine.Calls);
        });

    [Fact]
    public void The_caller_of_a_running_query_may_reuse_its_memory_after_a_refusal() => Rig.Run(async rig =>
    {
        var (alone, _) = await FoundAsync(rig, count: 1);
        alone.Machine.Hold();
        var bytes = "a"u8.ToArray();
        var query = alone.Replica.QueryAsync(bytes);
        await rig.SleepAsync(Rig.Moment);
        alone.Machine.WaitsForDiskSpace = true;
        Assert.Equal(ReadStatus.Busy, (await query).Outcome.Status);

        bytes[0] = (byte)'b';
        alone.Machine.WaitsForDiskSpace = false;
        alone.Machine.Release();
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal("a", alone.Machine.LastQuery);
    });

    [Theory]
    [InlineData("query")]
    [InlineData("apply")]
    public void The_balance_gives_no_group_back_to_a_machine_that_waits_for_disk_space(string call) =>
        Rig.Run(async rig =>
        {
            var nodes = NodesOf(rig, count: 3, spreadsLeaders: true);
            var full = new List<Running>();
            for (var group = 0; group < 6; group++)
                full.Add((await StartGroupAsync(rig, nodes, new GroupId(group))).All[0]);
            await rig.SleepAsync(24 * _long);
            foreach (var member in full)
            {
                member.Machine.Hold();
                _ = call == "query" ? member.Replica.QueryAsync(default) : (Task)member.SubmitAsync("a");
            }

            await rig.SleepAsync(Rig.Moment);
            var terms = Terms();

            full.ForEach(member => member.Machine.WaitsForDiskSpace = true);
            await rig.SleepAsync(24 * _long);

            // Two groups leave the node, and the balance may pass one on.
            Assert.InRange(Terms() - terms, 2, 3);
            full.ForEach(member => member.Machine.WaitsForDiskSpace = false);
            full.ForEach(member => member.Machine.Release());
            await rig.UntilAsync(() => full.Count(member => member.Replica.Raft.Role == Role.Leader) == 2, 24 * _long);

            long Terms() => full.Sum(member => member.Replica.Raft.Term.Value);
        });

    private static ReplicaOptions OptionsOf(RaftNode node) =>
        new() { Raft = new() { Id = node.Options.Id }, MaxLogBytes = LogBytes, TrailingEntries = 0 };

    private static Task<(Running Leader, Running[] All)> FoundAsync(
        Rig rig, int count, Func<ReplicaOptions, ReplicaOptions>? configure = null) =>
        StartGroupAsync(rig, NodesOf(rig, count), GroupId.First, configure);

    private static RaftNode[] NodesOf(Rig rig, int count, bool spreadsLeaders = false)
    {
        var nodes = Enumerable.Range(1, count).Select(id => new RaftNode(
            new()
            {
                ClusterId = SimCluster.ClusterId,
                Id = new NodeId(id),
                Address = $"host:{id}",
                Storage = new() { SegmentBytes = 256 * 1024, SnapshotChunkBytes = 4096 },
                SpreadLeaders = spreadsLeaders,
            },
            rig.Platform with { Disk = new Subdirectory(rig.Platform.Disk, $"n{id}", () => Task.CompletedTask) }));
        return [.. nodes];
    }

    private static async Task<(Running Leader, Running[] All)> StartGroupAsync(
        Rig rig, RaftNode[] nodes, GroupId group, Func<ReplicaOptions, ReplicaOptions>? configure = null)
    {
        var founders = nodes.Select(node => new Member(node.Options.Id, node.Options.Address, MemberRole.Voter));
        var all = new List<Running>();
        foreach (var node in nodes)
        {
            var options = OptionsOf(node) with { FirstStart = FirstStart.Founds(new Configuration(founders)) };
            var machine = new GatedText();
            var replica = await node.StartGroupAsync(group, configure?.Invoke(options) ?? options, machine);
            all.Add(new Running(node, replica, machine));
        }

        await rig.SleepAsync(_long);
        return (all.Single(member => member.Replica.Raft.Role == Role.Leader), [.. all]);
    }

    private sealed record Running(RaftNode Node, Replica<string> Replica, GatedText Machine)
    {
        public Task<ProposalOutcome<string>> ProposeAsync(string text) =>
            Replica.ProposeAsync(Encoding.UTF8.GetBytes(text));

        public Task<ProposalOutcome<string>> SubmitAsync(string text) =>
            Replica.SubmitAsync(Encoding.UTF8.GetBytes(text));
    }
}
