using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Faults that change the same thing add up.</summary>
public sealed class HookTests
{
    [Fact]
    public void A_short_hold_does_not_end_a_long_one() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3) { HasOwnHosts = true };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        var replica = cluster.Follower.Replica;
        var applied = replica.Applied;
        var end = new TaskCompletionSource();
        replica.HoldEntries(() => end.Task.IsCompleted);
        replica.HoldRestores(() => end.Task);

        replica.HoldEntries(() => true);
        replica.HoldRestores(() => Task.CompletedTask);
        var restore = replica.Snapshots.Delay();
        await clerk.PutAsync("k", "v");
        await rig.SleepAsync(TimeSpan.FromSeconds(1));

        Assert.Equal((applied, false), (replica.Applied, restore.IsCompleted));
        end.SetResult();
        ((IReplicaLoop)replica).ScheduleTurn();
        await rig.UntilAsync(() => replica.Applied > applied && restore.IsCompleted, Rig.Moment);
    });

    [Fact]
    public void No_fault_assigns_a_hook()
    {
        var faults = Path.Combine(Repository.Root, "src", "RaftKv.Sim", "Faults");

        var assignments =
            from file in Directory.EnumerateFiles(faults, "*.cs", SearchOption.AllDirectories)
            from line in File.ReadLines(file)
            where Regex.IsMatch(line, @"\.(MayApply|Delay|Configure|Network|Refused|Operated|Listener) =(?![=>])")
            select $"{Path.GetFileName(file)}: {line.Trim()}";

        Assert.Empty(assignments);
    }
}
