using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Sim.Procedures;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>The shards of a node stay within its memory and its quota.</summary>
public sealed class NodeCapacityTests
{
    private const int Heap = 300_000;

    [Fact]
    public void The_stored_number_of_shards_divides_the_memory_of_the_log() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 5) { HeapBytes = 1_000_000 }.GrowTo(3);
        var joined = store.Start(4);
        store[4].Directory = "with a wrong number";
        store[4].Serve(shards: 1, joins: true, store[1]);
        store.Run(shards => shards.JoinAsync([joined]));

        var groups = store.Running.SelectMany(node => node.Shards!.Shards).Append(store[1].Server!);
        Assert.All(groups, shard => Assert.Equal(30_000, shard.Replica.Snapshots.MaxLogBytes));
    });

    [Fact]
    public void A_busy_shard_uses_the_history_that_the_others_leave() => Run(lab =>
    {
        const int Limit = 40_000;
        var store = new GrownStore(lab, shards: 4) { Options = new() { MaxHistoryBytes = Limit } }.GrowTo(3);

        Overwrite(shard: 1);
        Assert.InRange(Histories().First(), Limit * 0.7, Limit);

        foreach (var shard in (int[])[2, 3, 4])
            Overwrite(shard);
        Assert.InRange(Histories().Sum(), Limit * 0.7, Limit);
        Assert.All(Histories(), bytes => Assert.InRange(bytes, Limit / 6, Limit / 2));

        IEnumerable<long> Histories() => store[1].Shards!.Shards.Select(shard => shard.StateMachine.HistoryBytes);

        void Overwrite(int shard)
        {
            lab.Ask(store.Running, async clerk =>
            {
                for (var write = 0; write < 100; write++)
                    await clerk.PutAsync(ShardProcedures.KeyIn(shard, 4), new string('v', 500));
            });
            lab.Sleep(2_000);
        }
    });

    [Theory]
    [InlineData(false, "Nothing has moved")]
    [InlineData(true, "cannot take it")]
    public void Three_nodes_do_not_take_the_keys_of_six(bool force, string refusal) => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 6) { HeapBytes = Heap }.GrowTo(6);
        store.FillUntil(() => store.KeysBytesOn(1) > Heap * 0.45);

        var failure = Assert.Throws<KvRejectedException>(
            () => store.Run(shards => shards.LeaveAsync([4, 5, 6]), force));

        Assert.Contains(refusal, failure.Message);
        Assert.All([1, 2, 3], id => Assert.InRange(store.KeysBytesOn(id), 0, Heap * 0.7));
        Assert.All(store.Read().Shards, nodes => Assert.Equal(3, nodes.Count));
    });

    [Fact]
    public void Only_force_fills_nodes_beyond_their_quota() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 4) { Options = new() { Limits = new() { MaxStoreBytes = 50_000 } } };
        store.GrowTo(4).FillUntil(() => store[1].Shards!.Shards.Sum(shard => shard.UsedBytes) > 45_000);

        var failure = Assert.Throws<KvRejectedException>(() => store.Run(shards => shards.LeaveAsync([4])));

        Assert.Contains("of the quota of node", failure.Message);
        Assert.Equal(3, store.Run(shards => shards.LeaveAsync([4]), force: true).Nodes.Count);
    });

    [Fact]
    public void An_empty_node_replaces_a_full_one_and_another_relieves_them() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 4) { HeapBytes = Heap }.GrowTo(3);
        store.FillUntil(() => false);
        var successor = store.Start(4, store[3]);

        store.Run(shards => shards.ReplaceAsync(3, successor));
        Assert.InRange(store.KeysBytesOn(4), Heap * 0.5, Heap * 0.6);

        var further = store.Start(5);
        store.Run(shards => shards.JoinAsync([further]));
        Assert.Equal(3, store[5].Shards!.Shards.Count());
    });

    private static void Run(Action<OperatorLab> test, [CallerMemberName] string name = "") =>
        OperatorLab.Run(test, name, seeds: 1);
}
