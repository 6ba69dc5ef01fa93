using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Sharding;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>The commands of <c>client shards</c> in a store that has lost a node.</summary>
public sealed class LostNodeTests
{
    [Theory]
    [InlineData(3, true, new[] { 1, 2, 5 })]
    [InlineData(3, false, new[] { 1, 2, 5 })]
    [InlineData(4, true, new[] { 1, 2, 3 })]
    public void A_replacement_ends_however_often_it_is_interrupted(int old, bool keepsAddress, int[] controller) =>
        Run(lab =>
        {
            var store = new GrownStore(lab, shards: 4).GrowTo(old);
            lab.PutAll(store.Running, "value");
            var before = store.Read();
            store[old].Stop();
            var successor = store.Start(5, keepsAddress ? store[old] : null);

            var milliseconds = 1;
            while (milliseconds < 5_000 && Record.Exception(() => ReplaceFor(milliseconds)) is not null)
                milliseconds += 1 + (milliseconds / 20);
            var after = store.Run(shards => shards.ReplaceAsync(old, successor));

            Assert.InRange(milliseconds, 5, 4_999);
            Assert.Equal(before.Shards.Select(ids => ids.Contains(old)), after.Shards.Select(ids => ids.Contains(5)));
            Assert.DoesNotContain(after.Nodes, node => node.Id == old);
            Assert.Equal(controller, store.ChangeController());
            store[1].Stop();
            lab.CheckAll(store.Running, "value");

            void ReplaceFor(int time) => lab.Ask(store.Running, async clerk =>
            {
                using var interruption = new CancellationTokenSource(TimeSpan.FromMilliseconds(time), clerk.Time);
                await new ShardAdministrator(clerk).ReplaceAsync(old, successor, interruption.Token);
            });
        });

    [Theory]
    [InlineData(4, 4, "needs a new id")]
    [InlineData(9, 5, "has no node 9")]
    [InlineData(3, 4, "has some shards of node 3")]
    public void An_impossible_replacement_changes_nothing(int old, int id, string cause) => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 4).GrowTo(4);
        var version = store.Read().Version;

        var failure = Assert.Throws<KvRejectedException>(
            () => store.Run(shards => shards.ReplaceAsync(old, new ShardNode(id, $"m{id}"))));

        Assert.Contains(cause, failure.Message);
        Assert.Equal(version, store.Read().Version);
    });

    [Fact]
    public void A_replacement_does_not_take_the_spare_voter_from_the_controller() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4);
        store.Run(shards => shards.LeaveAsync([1]));

        var failure = Assert.Throws<KvRejectedException>(
            () => store.Run(shards => shards.ReplaceAsync(1, new ShardNode(2, store[2].Address))));

        Assert.Contains("Node 2 is in the controller already", failure.Message);
        Assert.Equal([1, 2, 3], store.ChangeController());
    });

    [Fact]
    public void The_replacement_of_an_unknown_node_by_a_known_one_warns() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4);

        store.Run(shards => shards.ReplaceAsync(99, new ShardNode(4, store[4].Address)));

        Assert.Contains(store.Reports, line => line.Contains("has no node 99", StringComparison.Ordinal));
    });

    [Fact]
    public void A_node_without_the_map_does_not_miss_the_shards_of_other_nodes() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4);
        store.Run(shards => shards.MoveAsync(1, [1, 2, 3]));
        store.Run(shards => shards.MoveAsync(2, [2, 3, 4]));
        lab.Sleep(6_000);
        for (var id = 1; id <= 3; id++)
            store[id].Stop();

        store.Restart(4);
        lab.Sleep(3_000);

        Assert.StartsWith("no other node has sent the map", Assert.Single(store[4].Server!.Node.Health.Faults));
    });

    [Fact]
    public void No_command_sends_a_shard_to_a_dead_node() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 6).GrowTo(5);
        var before = store.Read();
        store[5].Stop();

        var after = store.Run(shards => shards.LeaveAsync([4]));
        var failure = Assert.Throws<ClerkUnavailableException>(() => store.Run(shards => shards.LeaveAsync([3])));

        Assert.DoesNotContain(5, ShardPlacement.Receivers(before, after));
        Assert.Contains("Warning: node 5 does not answer at m5, so it gets no further shards.", store.Reports);
        Assert.Contains("Node 5 does not answer at m5", failure.Message);
        Assert.Equal(after.Version, store.Read().Version);
    });

    /// <summary>The last step of an earlier leave may meet the map of a later one, whose shards still move.</summary>
    [Fact]
    public void A_node_stays_in_the_map_while_it_has_a_shard() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4).Place([4]);
        store[4].Stop();
        Assert.Throws<ClerkUnavailableException>(() => store.Run(shards => shards.LeaveAsync([4]), force: true));
        Assert.True(store.Read().Nodes[^1].IsLeaving);

        Assert.Throws<ClerkUnavailableException>(() => store.Run(shards => shards.ForgetAsync([4], default)));

        Assert.Equal([1, 2, 3, 4], store.Read().Nodes.Select(node => node.Id));
    });

    [Fact]
    public void A_command_names_the_node_for_which_it_waits() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 4).GrowTo(3);
        var node = store.Start(4);
        store[4].Host.Crash(isPowerLoss: false);
        lab.World.After(TimeSpan.FromSeconds(15), store[4].Host.Start);

        store.Run(shards => shards.JoinAsync([node]));

        Assert.StartsWith("1 of 4 shards are in place; waiting for node 4. Node 4 does not answer", store.Reports[0]);
    });

    [Fact]
    public void A_shard_keeps_its_number_of_copies_until_the_operator_changes_it() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4);

        store.Run(shards => shards.MoveAsync(1, [3]));

        Assert.Contains("Warning: this deletes 2 of the 3 copies of shard 1.", store.Reports);
        Assert.DoesNotContain(lab.Warnings, line => line.Contains("Stop it", StringComparison.Ordinal));
        store.Reports.Clear();
        Assert.Equal([1, 3], store.Run(shards => shards.BalanceAsync()).Shards.Select(ids => ids.Count));
        Assert.StartsWith("Warning: with 1 copy, shard 1 cannot survive", store.Reports[0]);
        Assert.Equal([2, 2], store.Run(shards => shards.SpreadAsync(copies: 2)).Shards.Select(ids => ids.Count));
        Assert.Throws<KvRejectedException>(() => store.Run(shards => shards.SpreadAsync(copies: 5)));
    });

    [Fact]
    public void A_wiped_node_is_never_ready_even_if_it_hears_its_leaders_before_the_map() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4);
        store.Run(shards => shards.LeaveAsync([1]));

        store.Start(4, store[4]);
        AssertUnready();
        store[1].Stop();
        store.Restart(4);
        lab.Sleep(2_000);
        store.Restart(1);
        AssertUnready();

        void AssertUnready()
        {
            for (var millisecond = 0; millisecond < 4_000; millisecond++)
            {
                Assert.NotEmpty(store[4].Server!.Node.Health.Faults);
                lab.Sleep(1);
            }

            Assert.Contains("node 4 has lost data", store.HealthOf(4));
        }
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_finds_the_map_without_the_node_through_which_it_joined(bool sharesShard) => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 1).GrowTo(4);
        store.Run(shards => shards.MoveAsync(1, sharesShard ? [3, 4] : [4]));
        store[1].Stop();
        // The controller has no leader then, so it sends no news.
        if (sharesShard)
            store[2].Stop();

        store.Restart(4);
        lab.Sleep(6_000);

        Assert.DoesNotContain("[-]", store.HealthOf(4));
    });

    [Fact]
    public void A_node_that_has_missed_its_removal_from_the_controller_joins_again() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(4);
        store[3].Stop();
        store.Run(shards => shards.LeaveAsync([3]));
        store.ChangeController(new MemberChange(MemberChangeKind.Remove, new NodeId(3)));
        lab.Sleep(3_000);

        store.Restart(3);
        store.Run(shards => shards.JoinAsync([new ShardNode(3, store[3].Address)]));
        lab.Sleep(3_000);

        Assert.NotEmpty(store[3].Shards!.Shards);
        Assert.DoesNotContain("[-]", store.HealthOf(3));
    });

    private static void Run(Action<OperatorLab> test, [CallerMemberName] string name = "") =>
        OperatorLab.Run(test, name, seeds: 1);
}
