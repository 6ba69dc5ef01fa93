using System.Runtime.CompilerServices;
using RaftKv.Scenarios.Maintenance;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>A member of the controller restarts while the other two are down.</summary>
public sealed class ControllerOutageTests
{
    [Fact]
    public void It_gets_the_map_from_the_nodes_that_run() => Run(lab =>
    {
        lab.SnapshotEveryEntries = 100_000;
        var store = new GrownStore(lab, shards: 2).GrowTo(5).Place([3, 4, 5], [3, 4, 5]);
        OperatorLab.Stop([store[1], store[2]]);

        store.Restart(3);

        lab.PutAll([store[1], store[2], store[3]], "value");
        Assert.Equal(store[4].Shards!.Map!.Version, store[3].Shards!.Map!.Version);
    });

    [Fact]
    public void The_old_map_in_its_snapshot_moves_no_shard() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 1).GrowTo(3);
        for (var change = 0; change < 20; change++)
            store.Run(shards => shards.BalanceAsync());
        lab.SnapshotEveryEntries = 100_000;
        store.Restart(3);
        var newest = store.Place([3]).Read();
        OperatorLab.Stop([store[1], store[2]]);

        store.Restart(3);
        lab.PutAll([store[3]], "value");
        lab.Sleep(5_000);

        Assert.InRange(store[3].Shards!.Map!.Version, 1, newest.Version - 1);
        Assert.Single(Assert.Single(store[3].Shards!.Shards).Replica.Raft.Configuration.Members);
    });

    private static void Run(Action<OperatorLab> test, [CallerMemberName] string name = "") =>
        OperatorLab.Run(test, name, seeds: 1);
}
