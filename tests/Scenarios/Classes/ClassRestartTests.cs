using RaftKv.Classes;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A restart repeats only the last comparison in its log.</summary>
public sealed class ClassRestartTests
{
    [Fact]
    public void A_restart_compares_once_and_reaches_the_state_of_the_others() => Run(async lab =>
    {
        await lab.Cluster.StopAsync(3);
        await lab.Cluster.StartAsync(3);
        var restarted = lab.Server(3);
        List<PauseCause> causes = [];
        restarted.StateMachine.State.Class.Object.Worker.Pausing += causes.Add;

        await lab.RestAsync();

        Assert.Equal([PauseCause.Comparison], causes);
        Assert.Equal(lab.Server(1).StateMachine.StateHash, restarted.StateMachine.StateHash);
        Assert.False(restarted.Class!.KeepsLog);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_field_that_differs_early_is_found_before_a_snapshot_replaces_the_log() => Run(async lab =>
    {
        var before = lab.Server(3).Replica.Raft.Snapshot;
        var entries = (int)(lab.Server(3).Replica.Applied - before.Index);
        await lab.DeployAsync<Changed>();
        var configure = lab.Cluster.Configure;
        lab.Cluster.Configure = options =>
            configure(options with { Replica = options.Replica with { SnapshotEveryEntries = entries / 2 } });
        await lab.Cluster.StopAsync(3);
        await lab.Cluster.StartAsync(3);

        await lab.RestAsync();

        Assert.Contains("in the field _sum", Assert.Single(lab.Faults), StringComparison.Ordinal);
        Assert.Equal(before, lab.Server(3).Replica.Raft.Snapshot);
    });

    /// <summary>Runs a test with five comparisons in the log.</summary>
    private static void Run(Func<ClassLab, Task> test) => ClassLab.Run<Sum>(async lab =>
    {
        await lab.LeadAsync(1);
        foreach (var number in Enumerable.Range(1, 5))
        {
            await lab.Client<Sum>().CallAsync(s => s.Add(number));
            await lab.RestAsync();
        }

        await test(lab);
    });

    [ClassVersion(1)]
    private sealed class Sum
    {
        private long _sum;

        public void Add(int number) => _sum += number;
    }

    [ClassVersion(1)]
    private sealed class Changed
    {
        private long _sum;

        public void Add(int number) => _sum += Math.Max(2, number);
    }
}
