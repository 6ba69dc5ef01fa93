using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using RaftKv.Startup;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>One node of a store with shards has a small or full disk. A filled shard has about 100 KB.</summary>
public sealed class ShardDiskTests
{
    private const int ShardKeys = 100;

    [Fact]
    public void A_move_to_a_small_disk_is_refused() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 1).GrowTo(4).Place([1, 2, 3]);
        store.Fill([1], ShardKeys);
        LeaveFree(lab, store[4], 60_000);

        var refusal = Assert.Throws<KvRejectedException>(() => store.Run(shards => shards.MoveAsync(1, [1, 2, 4])));

        Assert.StartsWith("Node 4 has no room for the shards that it would get: its disk", refusal.Message);
        Assert.Equal([1, 2, 3], store.Read().Shards[0]);
    });

    [Fact]
    public void A_leaver_gives_its_shard_to_the_node_that_has_the_disk() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(5).Place([1, 2, 3], [1, 2, 5]);
        store.Fill([1, 2], ShardKeys);
        LeaveFree(lab, store[4], 60_000);

        var map = store.Run(shards => shards.LeaveAsync([3]));

        Assert.Equal([1, 2, 5], map.Shards[0]);
    });

    [Fact]
    public void A_joiner_gets_only_the_shards_that_its_disk_takes() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 4).GrowTo(3);
        store.Fill([1, 2, 3, 4], ShardKeys);
        foreach (var node in store.Running)
            LeaveFree(lab, node, 450_000);
        var joiner = store.Start(4);
        LeaveFree(lab, store[4], 350_000);

        var map = store.Run(shards => shards.JoinAsync([joiner]));

        Assert.Single(map.Shards, nodes => nodes.Contains(4));
    });

    [Fact]
    public void A_replacement_says_that_it_waits_for_a_disk_and_ends_when_that_has_space() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 1).GrowTo(4).Place([1, 2, 4]);
        store.Fill([1], ShardKeys);
        var successor = store.Start(5);
        LeaveFree(lab, store[5], 60_000);

        var finish = lab.Begin(store.Running, async clerk =>
        {
            await using var shards = new ShardAdministrator(clerk) { Reported = store.Reports.Add };
            await shards.ReplaceAsync(4, successor);
        });
        lab.Sleep(10_000);

        Assert.Contains("Node 5 says: its disk has no room", store.Reports[^1]);
        LeaveFree(lab, store[5], 10_000_000);
        finish();
        Assert.Equal([1, 2, 5], store.Read().Shards[0]);
    });

    [Fact]
    public void Leaders_leave_a_full_disk_and_are_not_spread_back() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 6).GrowTo(3);
        LeaveFree(lab, store[3], 0);
        lab.Sleep(20_000);
        var terms = TermsOn(store[1]);

        lab.Sleep(20_000);

        Assert.Equal(terms, TermsOn(store[1]));
        Assert.DoesNotContain(store[3].Shards!.Shards, shard => shard.Replica.Raft.Role == Role.Leader);
    });

    [Fact]
    public void The_log_of_many_shards_fits_a_small_disk() => Run(lab =>
    {
        const int Shards = 16;
        lab.SnapshotEveryEntries = 10_000;
        var node = lab.Found(1, Shards)[0];
        node.Size.FixedBytes = 300_000;
        node.Configure = options => options with
        {
            Server = options.Server with
            {
                Replica = options.Server.Replica with { TrailingEntries = 5_000, TrailingBytes = 100_000 },
                KeyValue = options.Server.KeyValue with { MaxHistoryBytes = 16_000 },
            },
        };
        node.Serve(Shards);

        // The last keys are written so seldom that their shards hold on to the oldest segments.
        lab.Ask([node], async clerk =>
        {
            for (var write = 0; write < 1_500; write++)
                await clerk.PutAsync($"key{(write < 400 ? write % 40 : write % 4)}", new string('v', 1_000));
        });

        Assert.Empty(node.Server!.Node.Health.Faults);
    });

    [Fact]
    public void A_shard_that_waits_for_its_snapshot_does_not_keep_the_log_of_the_others() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2) { Options = new() { MaxHistoryBytes = 4_000 } }.GrowTo(3);
        store.Fill([1], keys: 8);
        lab.Sleep(1_000);
        store[3].Stop();
        store.Fill([1], 2 * ShardKeys);
        // A new leader does not know the follower's log, so it never tells it that those first keys are committed.
        store.Restart(1);
        store.Restart(2);
        store[3].Size.FixedBytes = store[3].Disk.Volume.UsedBytes + 150_000;
        store[3].Configure = MovingFewBytes;
        store.Restart(3);
        lab.Sleep(3_000);

        lab.Ask(store.Running, async clerk =>
        {
            for (var write = 0; write < 4 * ShardKeys; write++)
                await clerk.PutAsync(store.TagOf(2), new string('v', 1_000));
        });
        lab.Sleep(5_000);

        Assert.True(ShardOn(3, shard: 1).Disk.CannotReceive);
        Assert.Equal(ShardOn(1, shard: 2).Applied, ShardOn(3, shard: 2).Applied);

        IReplica ShardOn(int node, int shard) => store[node].Shards!.Shards.ElementAt(shard - 1).Replica;
    });

    [Fact]
    public void A_write_gets_the_space_of_the_history_of_another_shard() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 3).GrowTo(3);
        lab.Ask(store.Running, async clerk =>
        {
            for (var write = 0; write < ShardKeys; write++)
                await clerk.PutAsync(store.TagOf(1), new string('v', 1_000));
        });
        foreach (var node in store.Running)
            LeaveFree(lab, node, 50_000);
        lab.Sleep(5_000);

        Assert.Empty(store.Fill([2], keys: 1));

        Assert.InRange(store[1].Shards!.Shards.Sum(shard => shard.StateMachine.HistoryBytes), 0, 50_000);
    });

    [Fact]
    public void Full_disks_show_in_the_survey_and_a_joiner_relieves_them() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 8).GrowTo(3);
        foreach (var node in store.Running)
            LeaveFree(lab, node, 400_000);
        int[] shards = [.. Enumerable.Range(1, 8)];

        var refusals = store.Fill(shards);

        Assert.All(refusals, refusal => Assert.EndsWith("enlarge the disks, or delete keys", refusal.Split(" (")[0]));
        Assert.Equal(8, refusals.Count);
        lab.Ask(store.Running, async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk);
            var map = await administrator.ReadAsync();
            var survey = await administrator.SurveyAsync(map);
            Assert.All(map.Nodes, node => Assert.InRange(survey.FullnessOf(node.Id, map) ?? 0, 0.9, 1));
        });
        var joiner = store.Start(4);
        store.Run(administrator => administrator.JoinAsync([joiner]));
        lab.Sleep(5_000);
        Assert.Empty(store.Fill(shards, keys: 1));
    });

    [Fact]
    public void A_joiner_takes_its_shards_from_the_fullest_disk() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 4) { Options = new() { Limits = new() { MaxStoreBytes = 1 << 30 } } };
        store.GrowTo(3).Fill([1, 2, 3, 4], ShardKeys);
        LeaveFree(lab, store[2], 500_000);
        var joiner = store.Start(4);

        var map = store.Run(shards => shards.JoinAsync([joiner]));

        Assert.InRange(map.Shards.Count(nodes => nodes.Contains(2)), 0, 2);
    });

    /// <summary>An idle group moves as small a part of a segment as in a real node.</summary>
    private static StoreNodeOptions MovingFewBytes(StoreNodeOptions node)
    {
        var replica = node.Server.Replica;
        var raft = replica.Raft with { Sizes = replica.Raft.Sizes with { MovedBytes = 256 } };
        return node with { Server = node.Server with { Replica = replica with { Raft = raft } } };
    }

    private static Term[] TermsOn(Machine node) => [.. node.Shards!.Shards.Select(shard => shard.Replica.Raft.Term)];

    private static void LeaveFree(OperatorLab lab, Machine node, long bytes)
    {
        lab.Sleep(1_000);
        node.Size.FixedBytes = node.Disk.Volume.UsedBytes + bytes;
        // An idle node whose disk had no size has stopped measuring it.
        node.Post(server =>
        {
            server.Node.Files.Account.RequestRound();
            return Task.CompletedTask;
        });
        lab.Sleep(1_000);
    }

    private static void Run(Action<OperatorLab> test, [CallerMemberName] string name = "") => OperatorLab.Run(
        lab =>
        {
            lab.SegmentBytes = 4096;
            test(lab);
        },
        name, seeds: 1);
}
