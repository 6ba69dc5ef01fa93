using System.Text.Json.Nodes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Node.Http;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>The status and the metrics of a store with shards.</summary>
public sealed class ShardViewScenarios
{
    private const int Shards = 4;

    [Fact]
    public void A_node_that_has_joined_leads_to_all_nodes_and_their_sizes() => Run(lab =>
    {
        var nodes = Grow(lab);

        var report = Status(lab, nodes[4]);

        Assert.Null(report.Problem());
        Assert.Equal(["NODE", "1", "2", "3", "4", "5"], report.Rows().Select(row => row[0]));
        Assert.Equal(["SHARDS", "4", "2", "2", "2", "2"], report.Rows().Select(row => row[^2]));
        Assert.Equal(["storage", "storage"], report.Rows().Skip(4).Select(row => row[2]));
        Assert.All(nodes[3].Shards!.Shards, shard => Assert.Equal(4, shard.Memory.SmallestVoter.Member.Value));
        var json = JsonNode.Parse(report.ToJson())!;
        Assert.Equal("[1,4,5]", json["groups"]![1]!["voters"]!.ToJsonString());
        Assert.Equal(Shards, json["nodes"]!.AsArray().Sum(node => node!["leads"]!.AsArray().Count));
        Assert.Equal(UsedBytesOf(nodes[3]), (long)json["nodes"]![3]!["storeBytes"]!);
    }, seeds: 1);

    [Fact]
    public void Shards_are_named_before_and_after_they_lose_their_majority() => Run(lab =>
    {
        var nodes = Grow(lab);
        nodes[4].Stop();
        lab.Sleep(3_000);
        var report = Status(lab, nodes[1]);
        Assert.Null(report.Problem());
        Assert.Contains("shards 1, 2: no majority is left if node 1 or node 4 fails", report.Remarks());
        Assert.Equal("5", report.Rows().Last()[0]);

        nodes[3].Stop();
        report = Status(lab, nodes[1]);

        Assert.Equal("shards 1, 2: No majority of the voters has answered.", report.Problem());
        Assert.False(report.HasMajority);
    });

    [Fact]
    public void A_node_without_the_map_is_not_shown_as_empty() => Run(lab =>
    {
        var nodes = Grow(lab);
        Array.ForEach(nodes, node => node.Stop());
        nodes[3].Serve(Shards, joins: true, [nodes[0]]);
        lab.Sleep(1_000);

        var report = Status(lab, nodes[3]);

        Assert.Null(report.Map);
        Assert.Equal(["SHARDS", "-"], report.Rows().Take(2).Select(row => row[^2]));
    }, seeds: 1);

    [Fact]
    public void A_shard_without_any_running_copy_is_a_problem() => Run(lab =>
    {
        var nodes = lab.Found(1, Shards);
        lab.Join(nodes, 2, Shards, 2, 3, 4).Stop();

        Assert.Equal("shards 2-4: No majority of the voters has answered.", Status(lab, nodes[0]).Problem());
    }, seeds: 1);

    [Fact]
    public void A_shard_is_found_before_it_has_reached_the_nodes_of_the_map() => Run(lab =>
    {
        var nodes = lab.Found(1, Shards);
        var joined = lab.Join(nodes, 2, Shards);
        joined.Stop();
        lab.Ask(nodes, async clerk =>
        {
            var map = (await clerk.GetShardMapAsync())!;
            await using var controller = clerk.For(ShardMap.ControllerOf(clerk.Group));
            var moved = map with { Version = map.Version + 1, Shards = [[2], [1], [1], [1]] };
            await controller.PutAsync(ShardMap.Key, moved.Encode());
        });
        lab.Sleep(1_000);

        var report = Status(lab, nodes[0]);

        Assert.Equal([2], report.Map!.Shards[0]);
        Assert.Null(report.Problem());
    }, seeds: 1);

    [Fact]
    public void The_shards_of_a_node_fill_its_quota_together() => Run(lab =>
    {
        var nodes = lab.Found(1, Shards);
        var store = new KvOptions { Memory = new(64 << 20), Limits = new() { MaxStoreBytes = 100 << 10 } };
        nodes[0].Configure = options => options with { Server = options.Server with { KeyValue = store } };
        Serve(nodes);
        lab.PutAll(nodes, new string('v', 2_000));

        var remark = Assert.Single(Status(lab, nodes[0]).Remarks());

        Assert.Matches(@"^node 1: its shards take 8\d of 100 KiB \(8\d % of the quota\); delete keys", remark);
    }, seeds: 1);

    [Fact]
    public void A_plain_store_sees_no_read_and_gets_no_further_field() => Run(lab =>
    {
        var nodes = lab.Found(1);
        lab.Sleep(1_000);

        var report = Status(lab, nodes[0]);

        Assert.Null(report.Problem());
        Assert.DoesNotMatch("groups|shards|leads", report.ToJson());
        Assert.Equal(0, nodes[0].Server!.Operations.Measure().Sum(count => count.Value));
    }, seeds: 1);

    [Fact]
    public void Metrics_add_up_the_shards_and_counters_outlive_a_move() => Run(lab =>
    {
        const string Puts = "raftkv_operations_total{operation=\"put\",result=\"ok\"}";
        var nodes = lab.Found(1, Shards);
        using var text = Measure(nodes[0]);
        lab.PutAll(nodes, "value");
        var before = new MetricsText(text.Write());
        Assert.Equal(Keys, before["raftkv_keys"]);
        Assert.Equal(UsedBytesOf(nodes[0]), before["etcd_mvcc_db_total_size_in_bytes"]);
        Assert.Equal(nodes[0].Options.KeyValue.Limits.MaxStoreBytes, before["etcd_server_quota_backend_bytes"]);
        Assert.True(before["raftkv_proposal_duration_seconds_count"] >= Keys);

        lab.Join(nodes, 2, Shards, 1, 2, 3);

        var after = new MetricsText(text.Write());
        Assert.Equal(Keys, after[Puts]);
        Assert.Equal(Shards, after["raftkv_shards"]);
        Assert.Equal(1, after["raftkv_shard_copies"]);
        Assert.Equal(nodes[0].Shards!.Shards.Single().StateMachine.KeyCount, after["raftkv_keys"]);
    }, seeds: 1);

    [Fact]
    public void Metrics_count_the_shards_without_a_spare_voter_and_without_a_leader() => Run(lab =>
    {
        var nodes = Grow(lab);
        var texts = Array.ConvertAll(nodes, Measure);
        Assert.Equal((Shards, 0, 0), CountOn(5));
        nodes[4].Stop();
        Assert.Equal((Shards, 2, 0), CountOn(4));
        nodes[3].Stop();
        Assert.Equal((2, 0, 2), CountOn(3));
        Array.ForEach(texts, text => text.Dispose());

        (int Led, int WithoutSpare, int WithoutLeader) CountOn(int running)
        {
            lab.Sleep(20_000);
            var all = Array.ConvertAll(texts[..running], text => new MetricsText(text.Write()));
            return (Sum("led"), Sum("without_spare_voter"), Sum("without_leader"));

            int Sum(string name) => (int)all.Sum(metrics => metrics[$"raftkv_shards_{name}"]);
        }
    }, seeds: 1);

    /// <summary>Shards 1 and 2 are on the nodes 1, 4 and 5, under ids above 1000. The founders keep the rest.</summary>
    private static Machine[] Grow(OperatorLab lab)
    {
        var founders = lab.Found(3, Shards);
        Machine[] nodes = [.. founders, lab.Join(founders, 4, Shards, 1, 2), lab.Join(founders, 5, Shards, 1, 2)];
        lab.Ask(nodes, async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk);
            await administrator.MoveAsync(1, [1, 4, 5]);
            await administrator.MoveAsync(2, [1, 4, 5]);
        });
        lab.PutAll(nodes, "value");
        lab.Sleep(5_000);
        return nodes;
    }

    private static long UsedBytesOf(Machine node) => node.Shards!.Shards.Sum(shard => shard.UsedBytes);

    private static StatusReport Status(OperatorLab lab, Machine asked)
    {
        var report = new StatusReport();
        lab.Ask([asked], clerk => report.AskAsync(clerk, CancellationToken.None));
        return report;
    }

    private static NodeText Measure(Machine node) => new(node);

    /// <summary>The metrics of a node, from now on.</summary>
    private sealed class NodeText : IDisposable
    {
        private readonly PrometheusText _text;
        private KvServerMeter? _meter;

        public NodeText(Machine node)
        {
            _text = new PrometheusText(this);
            node.Post(server => Task.FromResult(_meter = new KvServerMeter(server, this, node.Shards!.Sample)));
        }

        public string Write() => _text.Write();

        public void Dispose()
        {
            _meter?.Dispose();
            _text.Dispose();
        }
    }
}
