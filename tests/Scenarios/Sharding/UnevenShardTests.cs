using System.Runtime.CompilerServices;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Sharding;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>A few shards are much larger than the others, and the nodes hold different ones.</summary>
public sealed class UnevenShardTests
{
    private const int Heap = 300_000;
    private const int Quota = 100_000;

    public enum Follower
    {
        Runs,
        IsDown,
        IsDownAfterPowerCut,
    }

    [Theory]
    [InlineData(Follower.Runs, 0)]
    [InlineData(Follower.Runs, Quota)]
    [InlineData(Follower.IsDown, 0)]
    [InlineData(Follower.IsDownAfterPowerCut, Quota)]
    public void Two_shards_stop_when_their_only_common_node_is_full(Follower follower, int quota) => Run(lab =>
    {
        var options = new KvOptions { Limits = new() { MaxStoreBytes = quota } };
        var store = new GrownStore(lab, shards: 3) { HeapBytes = Heap, Options = options }.GrowTo(5)
            .Place([1, 2, 5], [3, 4, 5], [1, 2, 4]);
        if (follower != Follower.Runs)
            store[5].Stop();
        if (follower == Follower.IsDownAfterPowerCut)
            CutPower(lab, store, 1, 2, 3, 4);
        // If node 5 has led one shard, the other one must not fill its nodes alone during that election.
        lab.Sleep(3_000);

        var refusals = store.Fill([1, 2]);

        Assert.Equal(2, refusals.Count);
        Assert.All(refusals, text => Assert.Contains($"{(quota > 0 ? "quota" : "heap")} of node 5", text));
        Assert.All(refusals, text => Assert.Contains("`shards join`", text));
        Assert.Empty(store.Fill([3], keys: 10));
        store.Restart(5);
        lab.Sleep(5_000);
        var fullness = quota > 0 ? (double)store.StoreBytesOn(5) / quota : store.KeysBytesOn(5) / (0.55 * Heap);
        Assert.InRange(fullness, 0.95, 1.05);
        var successor = store.Start(6);
        store.Run(shards => shards.ReplaceAsync(5, successor));
    });

    [Fact]
    public void A_small_node_limits_only_its_own_shards() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2) { HeapBytes = 4 * Heap }.GrowTo(4).Place([1, 2, 3], [1, 2, 3]);
        store.HeapBytes = Heap;
        store.Restart(4);
        Assert.Empty(store.Fill([1], keys: 300));

        store.Run(shards => shards.MoveAsync(2, [1, 2, 4]));

        Assert.Empty(store.Fill([2], keys: 100));
        Assert.Contains("heap of node 4", Assert.Single(store.Fill([2])));
        Assert.Empty(store.Fill([1], keys: 10));
    });

    [Fact]
    public void A_half_full_store_grows_while_a_node_is_absent_after_a_restart() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2) { HeapBytes = Heap }.GrowTo(3);
        store.Fill([1, 2], keys: 40);
        store[3].Stop();
        CutPower(lab, store, 1, 2);

        Assert.Empty(store.Fill([1, 2], keys: 20));
    });

    [Fact]
    public void An_overfilled_node_serves_and_an_empty_one_relieves_it() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 3) { HeapBytes = 2 * Heap }.GrowTo(5)
            .Place([1, 2, 5], [3, 4, 5], [1, 2, 3]);
        store.Fill([1, 2], keys: 118);
        store.HeapBytes = Heap;
        CutPower(lab, store, 1, 2, 3, 4, 5);
        Assert.InRange(store.KeysBytesOn(5), Heap * 0.8, Heap * 0.9);
        Assert.DoesNotContain("[-]", store.HealthOf(5));
        Assert.Equal(2, store.Fill([1, 2], keys: 1).Count);
        var before = store.Read();
        var joiner = store.Start(6);

        var after = store.Run(shards => shards.JoinAsync([joiner]));

        lab.Sleep(3_000);
        Assert.Equal([6], ShardPlacement.Receivers(before, after));
        Assert.InRange(store.KeysBytesOn(5), Heap * 0.4, Heap * 0.45);
        Assert.Empty(store.Fill([1, 2], keys: 10));
    });

    [Fact]
    public void A_busy_shard_uses_the_index_of_the_history_that_the_others_leave() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 8) { HeapBytes = Heap }.GrowTo(3);

        lab.Ask(store.Running, async clerk =>
        {
            for (var write = 0; write < 300; write++)
                await clerk.PutAsync(store.TagOf(1), "v");
        });
        lab.Sleep(2_000);

        var busy = store[1].Shards!.Shards.First().StateMachine;
        Assert.InRange(busy.Revision - busy.OldestRevision, 300, 301);
    });

    [Fact]
    public void Busy_shards_of_different_leaders_share_the_history_of_their_common_node() => Run(lab =>
    {
        const int Limit = 40_000;
        var store = new GrownStore(lab, shards: 2) { Options = new() { MaxHistoryBytes = Limit } }.GrowTo(5)
            .Place([1, 2, 5], [3, 4, 5]);

        lab.Ask(store.Running, async clerk =>
        {
            for (var write = 0; write < 200; write++)
                await clerk.PutAsync(store.TagOf(1 + (write % 2)), new string('v', 500));
        });
        lab.Sleep(3_000);

        Assert.InRange(store[5].Shards!.Shards.Sum(shard => shard.StateMachine.HistoryBytes), Limit / 2, Limit);
    });

    [Fact]
    public void Leave_undoes_the_join_of_a_node_that_has_died() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 6).GrowTo(5);
        var before = store.Read();
        var joiner = store.Start(6);
        store[6].Stop();
        Assert.ThrowsAny<OperationCanceledException>(() => lab.Ask(store.Running, async clerk =>
        {
            using var interruption = new CancellationTokenSource(TimeSpan.FromSeconds(10), clerk.Time);
            await using var shards = new ShardAdministrator(clerk) { Reported = store.Reports.Add };
            await shards.JoinAsync([joiner], interruption.Token);
        }));
        Assert.Contains("`shards leave 6` undoes", store.Reports[^1]);

        var after = store.Run(shards => shards.LeaveAsync([6]));

        Assert.Equal(before.Shards, after.Shards);
    });

    private static void CutPower(OperatorLab lab, GrownStore store, params int[] ids)
    {
        OperatorLab.Stop(ids.Select(id => store[id]));
        Array.ForEach(ids, store.Restart);
        lab.Sleep(5_000);
    }

    private static void Run(Action<OperatorLab> test, [CallerMemberName] string name = "") =>
        OperatorLab.Run(test, name, seeds: 1);
}
