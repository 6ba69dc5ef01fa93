using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Node.Http;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The HTTP pages of a node.</summary>
public sealed partial class NodePagesTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(1) };
    private readonly RecentEvents _events = new();
    private readonly int _port = LoopbackPorts.First(4);
    private readonly List<(LocalMachine Machine, NodeMetrics Metrics, NodePages Pages, KvServer Server)> _nodes = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var (machine, metrics, pages, server) in _nodes)
        {
            pages.Dispose();
            metrics.Dispose();
            await machine.RunAsync(_ =>
            {
                server.Dispose();
                return Task.FromResult(true);
            });
            machine.Dispose();
        }

        _http.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task Each_node_of_a_process_counts_its_own_operations()
    {
        await StartAsync(1);
        await StartAsync(2);
        await using (var clerk = RaftKvClient.Connect(RaftKvClient.Options(Address(1), "pages")))
        {
            for (var i = 0; i < 3; i++)
                await clerk.PutAsync($"key{i}", "value");
        }

        // Both nodes commit the first configuration, the leader's no-op, and the beginning of the history. The first
        // also has a session and three puts.
        await Eventually.HoldsAsync("the second node has committed three entries", async () =>
            (await MetricsAsync(2))["etcd_server_proposals_committed_total"] == 3);

        var (first, second) = (await MetricsAsync(1), await MetricsAsync(2));
        Assert.Equal(3, first["raftkv_keys"]);
        Assert.Equal(0, second["raftkv_keys"]);
        foreach (var metrics in (MetricsText[])[first, second])
        {
            Assert.Equal(1, metrics["raftkv_elections_won_total"]);
            Assert.Equal(1, metrics["raftkv_elections_started_total"]);
            Assert.Equal(1, metrics["etcd_server_leader_changes_seen_total"]);
            Assert.Equal(1, metrics["etcd_server_is_leader"]);
            Assert.Equal(1, metrics["raftkv_role{role=\"leader\"}"]);
            Assert.Equal(0, metrics["raftkv_role{role=\"pre_candidate\"}"]);
            Assert.Equal(metrics["etcd_server_proposals_applied_total"], metrics["raftkv_log_entries"]);
        }

        Assert.Equal(3, first["raftkv_operations_total{operation=\"put\",result=\"ok\"}"]);
        Assert.Equal(0, second["raftkv_operations_total{operation=\"put\",result=\"ok\"}"]);
        Assert.True(first["etcd_server_proposals_committed_total"] >= 7);
        Assert.True(first["etcd_disk_wal_fsync_duration_seconds_count"] >= 4);
        Assert.True(first["raftkv_log_bytes"] > second["raftkv_log_bytes"]);
    }

    [Fact]
    public async Task The_health_page_reports_a_stuck_loop()
    {
        await StartAsync(1);
        await Eventually.HoldsAsync("the node is ready", async () => (await GetAsync(1, "readyz")).Status == 200);
        await Eventually.EqualsAsync((200, "[+]loop ok\n"), () => GetAsync(1, "livez"));
        await Eventually.EqualsAsync((200, "{\"health\":\"true\",\"reason\":\"\"}\n"), () => GetAsync(1, "health"));
        using var release = new ManualResetEventSlim();
        var stuck = _nodes[0].Machine.RunAsync(_ => Task.FromResult(release.Wait(TimeSpan.FromMinutes(3))));
        (int Status, string Text) live = default;
        await Eventually.HoldsAsync(
            "the loop is missed", async () => (live = await GetAsync(1, "livez")).Status == 503);
        Assert.StartsWith("[-]loop failed: the loop has been busy for ", live.Text, StringComparison.Ordinal);
        Assert.Equal(503, (await GetAsync(1, "readyz")).Status);
        var (status, health) = await GetAsync(1, "health");
        Assert.Equal(503, status);
        Assert.StartsWith("{\"health\":\"false\",\"reason\":\"loop failed", health, StringComparison.Ordinal);

        // The turn may have begun after the first question that it has kept waiting.
        await Eventually.HoldsAsync(
            "the turn is measured", async () => (await MetricsAsync(1))["raftkv_loop_turn_max_seconds"] >= 1);
        release.Set();
        Assert.True(await stuck);
        await Eventually.HoldsAsync("the node is ready", async () => (await GetAsync(1, "readyz")).Status == 200);
    }

    [Fact]
    public async Task The_status_page_describes_the_cluster()
    {
        await StartAsync(1);
        _events.CreateLogger("test").Log(LogLevel.Warning, 0, "<the disk> hangs", null, (text, _) => text);
        var (status, text) = await Eventually.AnswerAsync(
            () => GetAsync(1, "status"), answer => answer.Text.Contains("\"leader\","));
        Assert.Equal(200, status);
        var state = JsonElement.Parse(text);
        Assert.Equal("pages", state.GetProperty("cluster").GetString());
        Assert.Equal(Address(1), state.GetProperty("nodes")[0][1].GetString());
        Assert.Equal("leader", state.GetProperty("nodes")[0][2].GetString());
        Assert.Equal("<the disk> hangs", state.GetProperty("events")[0].GetProperty("text").GetString());
        var (_, page) = await GetAsync(1, "");
        Assert.StartsWith("<!doctype html>", page, StringComparison.Ordinal);
        // It must work without any other server.
        Assert.DoesNotMatch("(src|href)=|url[(]|https?://(?!www.w3.org/2000/svg)", page);
    }

    [Theory]
    [InlineData("deploy/grafana/raftkv.json")]
    [InlineData("deploy/prometheus/raftkv-alerts.yml")]
    public async Task Every_metric_of_the_dashboard_and_the_alerts_exists(string file)
    {
        await StartAsync(1);
        var (machine, _, _, server) = _nodes[0];
        using var withShards = new PrometheusText(this);
        using var meter = await machine.RunAsync(
            _ => Task.FromResult(new KvServerMeter(server, this, () => new ShardSample(1, [server]))));
        var text = (await GetAsync(1, "metrics")).Text + withShards.Write();
        var exported = MetricName().Matches(text).Select(name => name.Value);
        var named = MetricName().Matches(Repository.Read(file))
            .Select(name => name.Value).ToHashSet();
        Assert.NotEmpty(named);
        Assert.Empty(named.Except(exported));
    }

    private async Task StartAsync(int id)
    {
        var self = new Member(new NodeId(id), Address(id), MemberRole.Voter);
        var machine = new LocalMachine($"node{id}", _directory.File($"{id}"));
        var metrics = new NodeMetrics();
        var pages = await NodePages.StartAsync(
            new IPEndPoint(IPAddress.Loopback, HttpPort(id)), machine, metrics, _events, NullLogger.Instance);
        Assert.Equal(
            (503, "[-]start failed: the node is still reading its log\n"), await GetAsync(id, "readyz"));
        await Eventually.EqualsAsync((200, "[+]loop ok\n"), () => GetAsync(id, "livez"));
        var server = await machine.RunAsync(platform => KvServer.StartAsync(
            new KvServerOptions
            {
                ClusterId = "pages",
                Address = self.Address,
                Replica = new ReplicaOptions
                {
                    Raft = new RaftOptions { Id = self.Id },
                    FirstStart = FirstStart.Founds(new Configuration([self])),
                },
            },
            platform));
        metrics.Show(server);
        pages.Show(server.Replica.Raft, server.Node.Health, "pages");
        _nodes.Add((machine, metrics, pages, server));
        await Eventually.HoldsAsync(
            $"n{id} leads", async () => (await MetricsAsync(id))["etcd_server_proposals_applied_total"] >= 2);
    }

    private async Task<MetricsText> MetricsAsync(int id) => new((await GetAsync(id, "metrics")).Text);

    private async Task<(int Status, string Text)> GetAsync(int id, string page)
    {
        using var answer = await _http.GetAsync(new Uri($"http://127.0.0.1:{HttpPort(id)}/{page}"));
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    private string Address(int id) => $"127.0.0.1:{_port + id - 1}";

    private int HttpPort(int id) => _port + 1 + id;

    [GeneratedRegex(@"\b(?:etcd|raftkv|process)_\w+")]
    private static partial Regex MetricName();
}
