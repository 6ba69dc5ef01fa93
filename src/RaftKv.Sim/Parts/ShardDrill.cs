using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Moves the shards of a calm store to a node that joins. Each step must take a few time-outs, both nodes must tell
/// their state truly, and no mistake of the administrator may reach the map.
/// </summary>
internal sealed class ShardDrill(Rig rig)
{
    private const int Shards = 2;
    private const int Quota = 10_000;

    /// <summary>The clients of all releases change the map under this number.</summary>
    private const int ControllerGroup = 1000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    private readonly LabCluster _lab = new(rig, 1);

    public async Task RunAsync()
    {
        for (var maps = 0; maps < 10; maps++)
            Balance();
        var joining = await StartAsync(2, rig.Any(Shards, Shards + 1));
        rig.Says("the status of a lone node", FaultsOf(joining), "no other node has sent the map");
        var founder = await StartAsync(1, Shards);
        await rig.UntilAsync("learning the map", () => joining.Shards!.Map is not null, _timeout * 4);
        rig.Says("the status of a node that has not joined", FaultsOf(joining), "shards join");

        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [_lab.AddressOf(1)] };
        await RequireFingerprintAsync(options with { Endpoints = [_lab.AddressOf(2)] }, founder.Server.Node);
        await using var clerk = new Clerk(rig.Platform, options);
        await using var administrator = new ShardAdministrator(clerk);
        await ShareQuotaAsync(clerk, founder.Shards!);
        await RefuseMistakesAsync(clerk, administrator);
        await ChangeAsync(administrator.JoinAsync([new(2, _lab.AddressOf(2))]), founder, joining, shardsLeft: 1);
        await RouteAsync(options, founder, joining);
        await BackUpAsync(clerk);
        await ChangeAsync(administrator.LeaveAsync([1]), founder, joining, shardsLeft: 0);
        rig.Equal("the number of keys", (await clerk.ScanAsync(new KvScan())).Count, 1L);
        await RestAsync(_lab.PlatformOf(2).Disk);

        // A shard that returns to a node has another id there than the node.
        await ChangeAsync(administrator.JoinAsync([new(1, _lab.AddressOf(1))]), joining, founder, shardsLeft: 1);
        await administrator.LeaveAsync([2]);
        await rig.UntilAsync("deleting the last shard", () => !joining.Shards!.Shards.Any(), _timeout * 2);
        rig.Equal("the number of keys after their return", (await clerk.ScanAsync(new KvScan())).Count, 1L);
        await StopAsync(founder);
    }

    /// <summary>A node without data must say whose map it has. Another cluster may run at its addresses.</summary>
    private async Task RequireFingerprintAsync(ClerkOptions options, RaftNode founder)
    {
        var trust = new EndpointTrust(options.Endpoints);
        await using var clerk = new Clerk(rig.Platform, options with { Trust = trust });
        await clerk.GetShardMapAsync();
        rig.Equal("the cluster that a node without data names", trust.Trusted.Founding, founder.Founding);
    }

    /// <summary>A Clerk that knows the map goes straight to the node that has a shard.</summary>
    private async Task RouteAsync(ClerkOptions options, params StoreNode[] nodes)
    {
        var owner = rig.Any(nodes);
        var shard = owner.Shards!.Shards.Single().Group.Value;
        var key = Enumerable.Range(0, 100).Select(number => $"k{number}")
            .First(each => ShardMap.ShardOf(each, Shards) == shard);
        await using var clerk = new Clerk(rig.Platform, options with { Endpoints = [owner.Options.Address] });
        var other = nodes.Single(node => node != owner).Server;
        await rig.SleepAsync(_timeout * 2);
        var connections = other.ConnectionCount;
        await clerk.GetAsync(key);
        rig.Between("the connections of a node without that shard", other.ConnectionCount, 0, connections);
    }

    private async Task BackUpAsync(Clerk clerk)
    {
        var disk = new LabDisk(rig);
        await StoreBackup.SaveAsync(clerk, disk.Disk, "backup");
        await BackupDrill.DamageAsync(rig, disk, "backup");
    }

    /// <summary>An orderly stop waits for the writes of all shards.</summary>
    private async Task StopAsync(StoreNode node)
    {
        var host = node.Shards!;
        await rig.UntilAsync(
            "an election", () => host.Shards.All(shard => shard.Replica.Raft.Role == Role.Leader), _timeout * 4);
        rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + Rig.Moment).Ticks;
        var get = LabCluster.Command(KvRequest.Get("k"));
        var writes = host.Shards.Select(shard => shard.ProposeAsync(get).AsTask()).ToList();
        await host.StopAsync();
        foreach (var write in writes)
            rig.Equal("the answer of a shard that stops", (await write).Status, KvStatus.Ok);
    }

    private static string FaultsOf(StoreNode node) => string.Concat(node.Server.Node.Health.Faults);

    private void Balance()
    {
        var nodes = Enumerable.Range(1, 4).Select(id => new ShardNode(id, "n") { IsLeaving = rig.OneIn(4) }).ToList();
        var shards = Enumerable.Range(0, 5).Select(_ => rig.Any<int[]>([1], [1, 2], [2, 4], [1, 2, 3])).ToList();
        var map = new ShardMap(1, nodes, shards);
        var staying = nodes.FindAll(node => !node.IsLeaving);
        var failure = Rig.FailureOf(() => map = ShardPlacement.Balance(map));
        var fits = shards.TrueForAll(shard => shard.Length <= staying.Count);
        rig.Equal("the refusal of a placement", failure?.GetType(), fits ? null : typeof(KvRejectedException));
        if (!fits)
            return;
        var loads = staying.ConvertAll(node => map.Shards.Count(shard => shard.Contains(node.Id)));
        rig.Equal("the number of replicas", loads.Sum(), shards.Sum(shard => shard.Length));
        rig.Between("the difference between two nodes", loads.Max() - loads.Min(), 0, 1);
        rig.Require(ShardPlacement.Balance(map).Encode().SequenceEqual(map.Encode()), "a balanced map changes");
    }

    private Task<StoreNode> StartAsync(int id, int shards)
    {
        var server = _lab.OptionsOf(id);
        server = server with
        {
            KeyValue = new() { Limits = new() { MaxStoreBytes = Quota, MaxValueBytes = 20 } },
            Replica = new()
            {
                Raft = server.Replica.Raft with { ElectionTimeout = _timeout, HeartbeatInterval = _timeout / 2 },
                FirstStart = id == 1 ? server.Replica.FirstStart : FirstStart.Joins,
            },
        };
        var options = new StoreNodeOptions(server, "data", fault => rig.Require(false, $"{fault}"));
        return StoreNode.StartAsync(
            options with { Shards = shards, Members = _lab.Founders.Members }, _lab.PlatformOf(id));
    }

    private async Task ShareQuotaAsync(Clerk clerk, ShardHost host)
    {
        var tag = $"{rig.Below(10)}";
        await clerk.PutAsync($"{rig.Any("", "}")}{{{tag}}}{{b}}", "v");
        await rig.SleepAsync(_timeout);
        var used = host.Shards.Single(shard => shard.StateMachine.KeyCount == 1);
        rig.Equal("the shard of a key with braces", used.Group.Value, ShardMap.ShardOf(tag, Shards));
        foreach (var shard in host.Shards)
        {
            var taken = shard == used ? 0 : used.StateMachine.MemoryBytes;
            rig.Equal("the quota of a shard", shard.Limits.MaxStoreBytes, Quota - taken);
        }
    }

    private async Task RefuseMistakesAsync(Clerk clerk, ShardAdministrator administrator)
    {
        var map = await administrator.ReadAsync();
        await using var controller = clerk.For(new GroupId(ControllerGroup));
        var put = KvRequest.Put(ShardMap.Key, map.Encode());
        var write = rig.Any(
            put with { Key = "k" }, put with { Lease = 1 }, KvRequest.Delete(ShardMap.Key),
            put with { Value = (map with { Shards = [[1]] }).Encode() });
        await RefusesAsync("nothing but the map", () => controller.ExecuteAsync(write).AsTask());
        await RefusesAsync("no shard", () => administrator.MoveAsync(rig.Any(0, Shards + 1), [1]));
        await RefusesAsync("needs a node", () => administrator.MoveAsync(1, []));
        await RefusesAsync("has not joined", () => administrator.MoveAsync(Shards, [1, 2]));
        await RefusesAsync("same address", () => administrator.JoinAsync([new(2, _lab.AddressOf(1))]));

        var other = map with { Shards = [[1], [2]] };
        rig.Equal("the problem of a shard in its place", await administrator.ProblemAsync(other, 1), null);
        rig.Says("that of another one", await administrator.ProblemAsync(other, 2), "on nodes 1");
        rig.Equal("the map's version", (await administrator.MoveAsync(1, [1, 1])).Version, map.Version + 1);
    }

    private Task RefusesAsync(string cause, Func<Task> mistake) =>
        rig.RefusesAsync<KvRejectedException>(cause, mistake);

    private async Task ChangeAsync(Task<ShardMap> change, StoreNode source, StoreNode target, int shardsLeft)
    {
        await rig.UntilAsync("moving a shard", () => change.IsCompleted, _timeout * 8);
        rig.Equal("the number of nodes", (await change).Nodes.Count, 1 + shardsLeft);
        var arrived = target.Shards!.Shards.Count(shard => shard.Replica.Raft.Configuration.Members.Count == 1);
        rig.Equal("the number of shards that have moved", arrived, Shards - shardsLeft);
        await rig.UntilAsync("deleting a shard", () => source.Shards!.Shards.Count() == shardsLeft, _timeout * 2);
        rig.Equal("the faults", FaultsOf(source) + FaultsOf(target), "");
        rig.Require((await target.Server.Node.Health.CheckAsync()).IsHealthy, "a node that has joined is not ready");
    }

    private async Task RestAsync(IDisk disk)
    {
        rig.Equal("the stored number of shards", await LayoutFile.ReadAsync(disk), Shards);
        var operations = 0;
        await rig.SleepAsync(_timeout);
        rig.Host.DiskFaults.Operated = () => operations++;
        await rig.SleepAsync(_timeout * 2);
        rig.Equal("the operations of an idle disk", operations, 0);
    }
}
