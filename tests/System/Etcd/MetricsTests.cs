using System.Globalization;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The metrics that etcd's published alerts use, on a cluster of three nodes.</summary>
public sealed class MetricsTests
{
    private const string Range = "grpc_method=\"Range\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"";
    private const string StartedLocks = "grpc_server_started_total{grpc_method=\"Lock\"";

    [Fact]
    public async Task A_wait_for_a_lock_fires_no_alert_of_gRPC_but_a_write_without_a_majority_fires_both()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        var client = cluster[1];
        var first = await ScrapeAsync();
        var held = await LockAsync();
        var waiting = LockAsync();
        await Eventually.HoldsAsync("the second call has begun", async () => (await ScrapeAsync()).Samples
            .Single(series => series.Key.StartsWith(StartedLocks, StringComparison.Ordinal)).Value == 2);
        await Task.Delay(300);
        await client.CallAsync("/v3lockpb.Lock/Unlock", new UnlockRequest { Key = held.Key }, UnlockResponse.Parser);
        await waiting;

        var alerts = await AlertsAsync();
        Assert.DoesNotContain("Lock", alerts.SlowMethods);
        Assert.Empty(alerts.FailingMethods);

        await cluster.StopAsync(2);
        await cluster.StopAsync(3);
        var put = new PutRequest { Key = EtcdNode.Bytes("key") };
        await Assert.ThrowsAsync<GrpcFailure>(
            () => client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser, ("grpc-timeout", "300m")));

        alerts = await AlertsAsync();
        Assert.Contains("Put", alerts.SlowMethods);
        Assert.Equal(["Put"], alerts.FailingMethods);

        async Task<LockResponse> LockAsync()
        {
            var lease = await client.CallAsync(
                "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { TTL = 600 }, LeaseGrantResponse.Parser);
            var request = new LockRequest { Name = EtcdNode.Bytes("job"), Lease = lease.ID };
            return await client.CallAsync("/v3lockpb.Lock/Lock", request, LockResponse.Parser);
        }

        async Task<EtcdAlerts> AlertsAsync() => new(first, await ScrapeAsync(), TimeSpan.FromMinutes(5));

        async Task<MetricsText> ScrapeAsync()
        {
            using var http = new HttpClient();
            return new MetricsText(await http.GetStringAsync(new Uri($"http://{cluster.Endpoint(1)}/metrics")));
        }
    }

    [Fact]
    public async Task Calls_peers_and_disks_are_measured_under_etcds_names()
    {
        await using var cluster = await EtcdCluster.StartStableAsync(options => options.SnapshotEveryEntries = 2);
        var ids = new Dictionary<int, ulong>();
        var leaderId = 0UL;
        for (var id = 1; id <= 3; id++)
        {
            var status = await cluster[id].CallAsync(
                "/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser);
            (ids[id], leaderId) = (status.Header.MemberId, status.Leader);
        }

        var leader = ids.Single(member => member.Value == leaderId).Key;
        var follower = (leader % 3) + 1;
        var peer = $"=\"{ids[follower]:x}\"}}";
        await RangeAsync(revision: 0);
        await RangeAsync(revision: 0);
        await Assert.ThrowsAsync<GrpcFailure>(() => RangeAsync(revision: 1_000_000));

        var samples = await ScrapeAsync();
        Assert.Equal(3, samples[$"grpc_server_started_total{{{Range}}}"]);
        Assert.Equal(2, samples[$"grpc_server_handled_total{{grpc_code=\"OK\",{Range}}}"]);
        Assert.Equal(1, samples[$"grpc_server_handled_total{{grpc_code=\"OutOfRange\",{Range}}}"]);
        Assert.Equal(3, samples[$"grpc_server_handling_seconds_bucket{{{Range},le=\"+Inf\"}}"]);
        Assert.Contains("etcd_server_proposals_failed_total", samples);
        await AwaitPositiveAsync(
            "etcd_network_client_grpc_received_bytes_total", "etcd_network_client_grpc_sent_bytes_total",
            "etcd_server_version{server_version=\"3.5.24\"}", "etcd_mvcc_put_total", "etcd_debugging_mvcc_keys_total",
            "etcd_server_has_leader", "etcd_server_leader_changes_seen_total", "etcd_server_quota_backend_bytes",
            "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
            "etcd_disk_wal_fsync_duration_seconds_count", "etcd_disk_backend_commit_duration_seconds_count",
            $"etcd_network_peer_sent_bytes_total{{To{peer}", $"etcd_network_peer_received_bytes_total{{From{peer}",
            $"etcd_network_peer_round_trip_time_seconds_count{{To{peer}");

        await using (await cluster.WatchAsync(leader, "key"))
            Assert.Equal(1, (await ScrapeAsync())["etcd_debugging_mvcc_watcher_total"]);
        await Eventually.HoldsAsync(
            "the watch ends", async () => (await ScrapeAsync())["etcd_debugging_mvcc_watcher_total"] == 0);

        var failures = $"etcd_network_peer_sent_failures_total{{To{peer}";
        var before = (await ScrapeAsync())[failures];
        await cluster.StopAsync(follower);
        await Eventually.HoldsAsync("messages fail", async () => (await ScrapeAsync())[failures] > before);

        Task RangeAsync(long revision) => cluster[leader].CallAsync(
            "/etcdserverpb.KV/Range", new RangeRequest { Key = EtcdNode.Bytes("a"), Revision = revision },
            RangeResponse.Parser);

        async Task AwaitPositiveAsync(params string[] names)
        {
            foreach (var name in names)
                await Eventually.HoldsAsync(name, async () => (await ScrapeAsync()).GetValueOrDefault(name) > 0);
        }

        async Task<Dictionary<string, double>> ScrapeAsync()
        {
            using var http = new HttpClient();
            var text = await http.GetStringAsync(new Uri($"http://{cluster.Endpoint(leader)}/metrics"));
            return text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '#')
                .Select(line => line.Split(' '))
                .ToDictionary(words => words[0], words => double.Parse(words[1], CultureInfo.InvariantCulture));
        }
    }
}
