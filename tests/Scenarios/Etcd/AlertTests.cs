using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Metrics;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Node.Http;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Each trouble fires etcd's alerts for it, and no others. <c>MetricsTests</c> has those of gRPC.</summary>
public sealed class AlertTests
{
    private static readonly TimeSpan _window = TimeSpan.FromSeconds(40);

    [Fact]
    public void A_healthy_cluster() => Expect([], (rig, cluster) => WriteAsync(rig, cluster, cluster.Follower));

    [Fact]
    public void A_member_is_down() => Expect(["MembersDown"], (rig, cluster) =>
    {
        cluster.HostOf(cluster.Follower).Crash(isPowerLoss: false);
        return WriteAsync(rig, cluster, cluster.Leader);
    });

    [Fact]
    public void The_majority_is_down() => Expect(
        ["HighNumberOfFailedProposals", "MembersDown", "NoLeader"],
        (rig, cluster) =>
        {
            var survivor = cluster.Follower;
            foreach (var server in cluster.Servers.Where(server => server != survivor))
                cluster.HostOf(server).Crash(isPowerLoss: false);
            return WriteAsync(rig, cluster, survivor);
        });

    [Fact]
    public void The_leader_changes_often() => Expect(["HighNumberOfLeaderChanges"], async (rig, cluster) =>
    {
        for (var change = 0; change < 4; change++)
        {
            var leader = cluster.Leader;
            await LabCluster.OnAsync(leader, async () => await leader.Replica.TransferAsync());
            await rig.SleepAsync(TimeSpan.FromSeconds(1));
        }
    });

    [Fact]
    public void A_link_is_slow() => Expect(["MemberCommunicationSlow"], (rig, cluster) =>
    {
        var link = rig.World.Network.Link(cluster.HostOf(cluster.Leader).Index, cluster.HostOf(cluster.Follower).Index);
        link.ExtraLatency = Rig.Ms(200);
        return WriteAsync(rig, cluster, cluster.Leader);
    });

    [Fact]
    public void A_disk_is_slow() => Expect(["HighCommitDurations", "HighFsyncDurations"], (rig, cluster) =>
    {
        cluster.HostOf(cluster.Follower).DiskFaults.MeanLatency = Rig.Ms(700);
        return WriteAsync(rig, cluster, cluster.Leader);
    });

    [Fact]
    public void The_store_grows_quickly() => Expect(["ExcessiveDatabaseGrowth"], (_, cluster) =>
        LabCluster.OnAsync(cluster.Leader, () => cluster.EtcdOf(cluster.Leader).PutAsync("large", 500_000)));

    [Theory]
    [InlineData(4, 900, true)]
    [InlineData(2048, 900, true)]
    [InlineData(2048, 1, true)]
    [InlineData(2048, 900, false)]
    public void The_quota_or_the_memory_runs_out(int quotaMegabytes, int valueBytes, bool historyCounts) => Expect(
        ["DatabaseQuotaLowSpace", "ExcessiveDatabaseGrowth"],
        async (_, cluster) =>
        {
            var leader = cluster.Leader;
            var forecasts = new List<long[]>();
            string? error = null;
            while (error is null)
            {
                var batch = Puts($"{forecasts.Count}/", valueBytes);
                error = await LabCluster.OnAsync(leader, () => cluster.EtcdOf(leader).ErrorOfAsync(batch));
                forecasts.Add([.. cluster.Servers.Select(server => server.Capacity.Bytes)]);
            }

            Assert.Contains("space exceeded", error, StringComparison.Ordinal);
            // Each member knew the end when the store was half full, so none raised the alert early.
            var end = leader.UsedBytes;
            Assert.All(forecasts[forecasts.Count / 2], bytes => Assert.InRange(bytes, end * 0.85, end * 1.15));
        },
        store => store with
        {
            MaxHistoryBytes = historyCounts ? 0 : store.MaxHistoryBytes,
            Limits = store.Limits with { MaxStoreBytes = (long)quotaMegabytes << 20 },
        });

    private static void Expect(
        string[] alerts, Func<Rig, LabCluster, Task> trouble, Func<KvOptions, KvOptions>? configure = null) =>
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Etcd = new EtcdLimits() };
            cluster.Configure = options => LabCluster.WithTimeout(
                options with
                {
                    Replica = options.Replica with { SnapshotEveryEntries = 100 },
                    KeyValue = (configure?.Invoke(options.KeyValue) ?? options.KeyValue) with
                    {
                        Memory = new MemoryAccount(16 << 20),
                    },
                },
                TimeSpan.FromSeconds(3));
            await cluster.StartAsync();
            var members = new List<Member>();
            foreach (var server in cluster.Servers)
                members.Add(await LabCluster.OnAsync(server, () => Task.FromResult(new Member(cluster, server))));

            await Task.WhenAll(trouble(rig, cluster), rig.SleepAsync(_window));

            var firing = members.SelectMany(member => member.Firing).Distinct().Order(StringComparer.Ordinal).ToList();
            members.ForEach(member => member.Dispose());
            Assert.Equal(alerts, firing);
        });

    /// <summary>Writes one key ten times a second, without waiting for the answers.</summary>
    private static async Task WriteAsync(Rig rig, LabCluster cluster, KvServer server)
    {
        var put = new PutRequest { Key = EtcdCalls.Bytes("key") };
        for (var end = rig.Now + _window; rig.Now < end;)
        {
            _ = LabCluster.OnAsync(server, () => cluster.EtcdOf(server).ErrorOfAsync(put));
            await rig.SleepAsync(Rig.Ms(100));
        }
    }

    private static TxnRequest Puts(string prefix, int valueBytes)
    {
        var value = ByteString.CopyFrom(new byte[valueBytes]);
        var puts = Enumerable.Range(0, 64)
            .Select(number => new PutRequest { Key = EtcdCalls.Bytes($"{prefix}{number}"), Value = value });
        return new TxnRequest { Success = { puts.Select(put => new RequestOp { RequestPut = put }) } };
    }

    /// <summary>The metrics of one member, from now on.</summary>
    private sealed class Member : IDisposable
    {
        private readonly Func<bool> _isUp;
        private readonly PrometheusText _text;
        private readonly KvServerMeter _meter;
        private readonly MetricsText _first;

        public Member(LabCluster cluster, KvServer server)
        {
            _isUp = () => cluster.HostOf(server).IsRunning;
            _text = new PrometheusText(this);
            _meter = new KvServerMeter(server, this);
            var node = server.Node;
            _ = new PeerMetrics(_meter.Meter, server.Replica.Raft, node.Links, cluster.EtcdOf(server), node.Platform);
            _first = new MetricsText(_text.Write());
        }

        public IEnumerable<string> Firing =>
            _isUp() ? new EtcdAlerts(_first, new MetricsText(_text.Write()), _window).Firing : [];

        public void Dispose()
        {
            _meter.Dispose();
            _text.Dispose();
        }
    }
}
