using RaftKv.Consensus;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>An asynchronous state machine gets its commands in batches.</summary>
public sealed class BatchTests
{
    [Fact]
    public void Commands_that_are_committed_together_share_a_batch_and_wait_for_its_end() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1);
        await lab.FoundAsync();
        var (alone, end) = (lab[1], new TaskCompletionSource());
        alone.Machine.BatchEnd = end.Task;

        var calls = "abc".Select(letter => alone.ProposeAsync($"{letter}")).ToArray();
        await rig.SleepAsync(BuildLab.Long);

        Assert.Equal(["abc"], alone.Machine.BatchEnds);
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        end.SetResult();
        await calls[^1];
        Assert.Equal(["a", "ab", "abc"], calls.Select(call => call.Result.Result));
    });

    [Fact]
    public void A_slow_command_ends_its_batch() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1);
        await lab.FoundAsync();
        lab[1].Machine.Hold();
        var calls = "abc".Select(letter => lab[1].ProposeAsync($"{letter}")).ToArray();
        await rig.SleepAsync(BuildLab.Long);

        lab[1].Machine.Release();
        await calls[^1];

        Assert.Equal(["a", "abc"], lab[1].Machine.BatchEnds);
    });

    [Fact]
    public void A_snapshot_that_is_due_within_a_batch_has_exactly_its_entries() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1) { Configure = options => options with { SnapshotEveryBytes = 1000 } };
        await lab.FoundAsync();
        var calls = Enumerable.Range(0, 20).Select(_ => lab[1].ProposeAsync(new string('x', 100))).ToArray();
        await calls[^1];
        await rig.SleepAsync(BuildLab.Long);
        Assert.NotEqual(SnapshotId.None, lab[1].Replica.Raft.Snapshot);

        await lab.StopAsync(1);
        var again = await lab.StartAsync(1);

        Assert.Equal(2001, (await again.SubmitAsync("y")).Result!.Length);
    });
}
