using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>A calm store with two shards on its founder, and a second node that has not joined yet.</summary>
public sealed class ShardMoveTests
{
    private const int Shards = 2;
    private const int Quota = 10_000;

    /// <summary>The clients of all releases change the map under this number.</summary>
    private const int ControllerGroup = 1000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    private ShardHost _founder = null!;
    private ShardHost _second = null!;
    private int _secondMemory = 1 << 30;

    [Fact]
    public void Shards_move_away_and_back_within_a_few_time_outs() => Run(async (rig, clerk, administrator) =>
    {
        await clerk.PutAsync("k", "v");

        await AssertMovesAsync(administrator.JoinAsync([new(2, "host:2")]), onFounder: 1);
        await AssertMovesAsync(administrator.LeaveAsync([1]), onFounder: 0);
        await AssertMovesAsync(administrator.JoinAsync([new(1, "host:1")]), onFounder: 1);
        await AssertMovesAsync(administrator.LeaveAsync([2]), onFounder: 2);

        async Task AssertMovesAsync(Task change, int onFounder)
        {
            await rig.UntilAsync(() => change.IsCompletedSuccessfully, _timeout * 10);
            await rig.SleepAsync(_timeout * 2);
            Assert.Equal([onFounder, Shards - onFounder], [_founder.Shards.Count(), _second.Shards.Count()]);
            Assert.Equal(1, (await clerk.ScanAsync(new KvScan())).Count);
        }
    });

    [Fact]
    public void A_node_whose_memory_is_full_can_give_a_shard_away() => Run(async (_, _, administrator) =>
    {
        var memory = _founder.Node.Memory;
        memory.Add(MemoryUse.Keys, memory.LimitBytes);

        await administrator.JoinAsync([new(2, "host:2")]);

        Assert.Single(_second.Shards);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_shard_stays_if_the_new_node_is_too_small_for_it(bool hasOtherShard)
    {
        _secondMemory = 100 << 20;
        Run(async (rig, _, administrator) =>
        {
            await administrator.JoinAsync([new(2, "host:2")]);
            await administrator.MoveAsync(1, [1]);
            await administrator.MoveAsync(2, hasOtherShard ? [1, 2] : [1]);
            _second.Node.Memory.Add(MemoryUse.Keys, _secondMemory);

            var moving = hasOtherShard ? administrator.MoveAsync(1, [1, 2]) : administrator.LeaveAsync([1]);

            await rig.UntilAsync(() => moving.IsCompleted, _timeout * 20);
            var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => moving);
            Assert.Contains("Shard 1 stays on nodes 1. Node 2 cannot take it: keys and short", refusal.Message);
            var map = await administrator.ReadAsync();
            Assert.Equal([1], map.Shards[0]);
            Assert.Equal([new(1, "host:1"), new ShardNode(2, "host:2")], map.Nodes);
            await rig.UntilAsync(() => _second.Shards.Count() == (hasOtherShard ? 1 : 0), _timeout * 10);

            _second.Node.Memory.Add(MemoryUse.Keys, -_secondMemory);
            Assert.Equal([2], (await administrator.MoveAsync(1, [2])).Shards[0]);
        });
    }

    [Fact]
    public void A_move_succeeds_although_that_of_another_shard_is_taken_back()
    {
        _secondMemory = 100 << 20;
        Run(async (rig, _, administrator) =>
        {
            await administrator.JoinAsync([new(2, "host:2")]);
            await administrator.MoveAsync(1, [1]);
            await administrator.MoveAsync(2, [1, 2]);
            _second.Node.Memory.Add(MemoryUse.Keys, _secondMemory);

            var refused = administrator.MoveAsync(1, [1, 2]);
            var other = administrator.MoveAsync(2, [1]);

            await rig.UntilAsync(() => refused.IsCompleted && other.IsCompleted, _timeout * 20);
            await Assert.ThrowsAsync<KvRejectedException>(() => refused);
            Assert.Equal([1], (await other).Shards[1]);
        });
    }

    [Fact]
    public void A_node_that_has_left_is_not_reported_with_the_refusal_of_another_move()
    {
        _secondMemory = 100 << 20;
        Run(async (rig, _, administrator) =>
        {
            // There are only two shards, so node 3 gets none.
            await administrator.JoinAsync([new(2, "host:2")]);
            var map = await administrator.JoinAsync([new(3, "host:3")]);
            var shard = map.Shards[0].Contains(1) ? 1 : 2;
            _second.Node.Memory.Add(MemoryUse.Keys, _secondMemory);

            // A departure writes two maps. On a slow link, there is time for the other move between them.
            var latency = Rig.Ms(5);
            var far = rig.World.AddNode("far", _ => { });
            rig.World.Network.Link(far.Index, rig.Host.Index).Conditions = new() { LatencyLeast = latency };
            Task<ShardMap>? leaving = null;
            far.Start();
            far.Post(() => leaving = LeaveAsync(far.Platform!));
            await AwaitNextMapAsync();
            await rig.SleepAsync(latency * 2);
            var refused = administrator.MoveAsync(shard, [1, 2]);
            await AwaitNextMapAsync();
            Assert.Contains(map.Nodes, node => node.IsLeaving);
            await AwaitNextMapAsync();
            Assert.DoesNotContain(map.Nodes, node => node.Id == 3);
            Assert.Equal([1, 2], map.Shards[shard - 1]);

            await Assert.ThrowsAsync<KvRejectedException>(() => refused);
            Assert.NotNull((await leaving!).Refusals);

            async Task AwaitNextMapAsync()
            {
                var version = map.Version;
                for (var end = rig.Now + _timeout; map.Version == version && rig.Now < end;)
                    map = await administrator.ReadAsync();
            }
        });

        static async Task<ShardMap> LeaveAsync(NodePlatform platform)
        {
            var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = ["host:1"] };
            await using var clerk = new Clerk(platform, options);
            await using var administrator = new ShardAdministrator(clerk);
            return await administrator.LeaveAsync([3]);
        }
    }

    [Fact]
    public void Shards_begin_and_move_although_connections_open_slowly() => Run(
        async (rig, _, _) =>
        {
            await rig.UntilAsync(() => _founder.Map is not null, _timeout * 30);
            var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = ["host:1"] };
            await using var patient = new Clerk(rig.Platform, options with { OperationTimeout = _timeout * 60 });
            await using var administrator = new ShardAdministrator(patient);

            var joining = administrator.JoinAsync([new(2, "host:2")]);

            await rig.UntilAsync(() => joining.IsCompletedSuccessfully, _timeout * 200);
            Assert.Single(_second.Shards);
        },
        delay: _timeout * 5);

    [Fact]
    public void The_shards_of_a_node_share_its_quota() => Run(async (rig, clerk, _) =>
    {
        await clerk.PutAsync("k", "v");
        await rig.SleepAsync(_timeout);

        var used = _founder.Shards.Single(shard => shard.StateMachine.KeyCount == 1);
        var empty = _founder.Shards.Single(shard => shard != used);
        var free = Quota - used.StateMachine.MemoryBytes;
        Assert.All([used, empty], shard => Assert.Equal(free, shard.Memory.Shard!.Free(false).QuotaBytes));
    });

    [Theory]
    [InlineData("no shard", 0, 1)]
    [InlineData("no shard", Shards + 1, 1)]
    [InlineData("needs a node", 1)]
    [InlineData("has not joined", Shards, 1, 2)]
    public void An_impossible_move_is_refused(string cause, int shard, params int[] nodes) =>
        Run((_, _, administrator) =>
            Fails.WithAsync<KvRejectedException>(cause, () => administrator.MoveAsync(shard, nodes)));

    [Fact]
    public void Two_nodes_cannot_have_one_address() => Run((_, _, administrator) =>
        Fails.WithAsync<KvRejectedException>("same address", () => administrator.JoinAsync([new(2, "host:1")])));

    [Fact]
    public void The_controller_stores_nothing_but_a_valid_map() => Run(async (_, clerk, administrator) =>
    {
        var map = await administrator.ReadAsync();
        var node = map.Nodes[0];
        await using var controller = clerk.For(new GroupId(ControllerGroup));
        var put = KvRequest.Put(ShardMap.Key, map.Encode());
        ShardMap[] wrong =
        [
            map with { Shards = [[1]] }, map with { Shards = [[1], []] }, map with { Nodes = [] },
            map with { Nodes = [node, node] }, map with { Nodes = [node with { Id = 0 }] },
            map with { Nodes = [node with { Address = " " }] },
        ];
        KvRequest[] others = [put with { Key = "k" }, put with { Lease = 1 }, KvRequest.Delete(ShardMap.Key)];

        foreach (var write in wrong.Select(each => put with { Value = each.Encode() }).Concat(others))
            await Assert.ThrowsAsync<KvRejectedException>(() => controller.ExecuteAsync(write).AsTask());
    });

    [Fact]
    public void An_idle_store_leaves_its_disks_alone() => Run(async (rig, _, _) =>
    {
        var operations = 0;
        rig.Host.DiskFaults.Operated = () => operations++;

        await rig.SleepAsync(_timeout * 5);

        Assert.Equal(0, operations);
    });

    [Fact]
    public void An_orderly_stop_waits_for_the_commands_of_all_shards() => Run(async (rig, _, _) =>
    {
        rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + Rig.Moment).Ticks;
        var get = LabCluster.Command(KvRequest.Get("k"));
        var commands = Task.WhenAll(_founder.Shards.Select(shard => shard.ProposeAsync(get).AsTask()));

        await _founder.StopAsync();

        Assert.Equal([KvStatus.Ok, KvStatus.Ok], (await commands).Select(reply => reply.Status));
    });

    private async Task<ShardHost> StartAsync(LabCluster lab, int id)
    {
        var server = LabCluster.WithTimeout(lab.OptionsOf(id), _timeout);
        var memory = new MemoryAccount(id == 1 ? 1 << 30 : _secondMemory);
        server = server with
        {
            KeyValue = new() { Limits = new() { MaxStoreBytes = Quota, MaxValueBytes = 20 }, Memory = memory },
            Replica = id == 1 ? server.Replica : server.Replica with { FirstStart = FirstStart.Joins },
        };
        var options = new StoreNodeOptions(server, "data", fault => Assert.Fail($"{fault}"))
        {
            Shards = Shards,
            Members = lab.Founders.Members,
        };
        return (await StoreNode.StartAsync(options, lab.PlatformOf(id))).Shards!;
    }

    private void Run(Func<Rig, Clerk, ShardAdministrator, Task> test, TimeSpan delay = default) => Rig.Run(async rig =>
    {
        rig.World.Network.ConnectDelay = delay;
        var lab = new LabCluster(rig, 1);
        _founder = await StartAsync(lab, 1);
        _second = await StartAsync(lab, 2);
        await rig.SleepAsync(_timeout * 5);
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = ["host:1"] };
        await using var clerk = new Clerk(rig.Platform, options);
        await using var administrator = new ShardAdministrator(clerk);
        await test(rig, clerk, administrator);
    });
}
