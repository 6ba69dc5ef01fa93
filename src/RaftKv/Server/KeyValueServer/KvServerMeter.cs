using System.ComponentModel;
using System.Diagnostics.Metrics;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using static RaftKv.Server.MetricValues;

namespace RaftKv.Server;

/// <summary>
/// The metrics of one <see cref="KvServer"/>, for any listener of a <see cref="Meter"/>. The names follow the rules of
/// Prometheus, so they are the same with every exporter. Metrics that etcd has too use etcd's names.
/// </summary>
/// <remarks>
/// The server counts in plain fields, with or without a meter. Instruments read these fields on the caller's thread, so
/// they work even while the loop is stuck.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KvServerMeter : IDisposable
{
    /// <summary>The meter's name.</summary>
    public const string Name = "RaftKv";

    private readonly KvServer _server;
    private readonly MeteredGroups<KvServer> _stores;
    private readonly NodeMeter<KvResult> _node;
    private volatile ShardSample? _shards;
    private volatile bool _isDisposed;

    /// <summary>Publishes the metrics.</summary>
    /// <param name="server">The server to measure.</param>
    /// <param name="scope">
    /// The scope of the <see cref="Meter"/>. It distinguishes several servers in one process.
    /// </param>
    public KvServerMeter(KvServer server, object? scope = null)
        : this(server, scope, sampleShards: null)
    {
    }

    /// <summary>
    /// Publishes the metrics of a node that may have shards, on its loop. Sizes and counts are then sums over the
    /// shards. Roles, terms and indexes have no sum, so they are those of <paramref name="server"/>, the controller.
    /// </summary>
    internal KvServerMeter(KvServer server, object? scope, Func<ShardSample>? sampleShards)
    {
        ArgumentNullException.ThrowIfNull(server);
        _server = server;
        _shards = sampleShards?.Invoke();
        _stores = new MeteredGroups<KvServer>(_shards?.Servers ?? [server]);
        // One program may host several classes, and exporters ignore the scope.
        KeyValuePair<string, object?>[]? tags =
            server.StateMachine.State.Class.Name is [_, ..] hostedName ? [new("class", hostedName)] : null;
        Meter = new Meter(new MeterOptions(Name) { Scope = scope, Tags = tags });
        server.Meter = Meter;
        _node = new NodeMeter<KvResult>(Meter, server.Node, server.Replica, ReplicasOf(_stores.All));
        AddClients();
        if (server.StateMachine.State.Class.Code is { } code)
            AddMethods(code);
        if (server.Class is { } hosted)
            AddClass(hosted);
        if (sampleShards is null)
            return;
        AddShards();
        server.Replica.Background.Run(stopping => FollowShardsAsync(sampleShards, stopping));
    }

    /// <summary>The meter. Add further instruments of the same node to it.</summary>
    public Meter Meter { get; }

    /// <summary>Removes the metrics.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _node.StopRecording();
        _server.Meter = null;
        Meter.Dispose();
    }

    private static Replica<KvResult>[] ReplicasOf(IEnumerable<KvServer> stores) =>
        [.. stores.Select(store => store.Replica)];

    private void AddShards()
    {
        Gauge("raftkv_shards", "Shards of the whole store.", () => _shards!.Shards);
        Gauge("raftkv_shard_copies", "Shards that run on this node.", () => _shards!.Servers.Length);
        Gauge("raftkv_shards_led", "Shards that this node leads.", () => _shards!.Led);
        Gauge(
            "raftkv_shards_without_leader", "Shards in which this node votes, and knows no leader.",
            () => _shards!.WithoutLeader);
        Gauge(
            "raftkv_shards_without_spare_voter", "Shards that this node leads, and that one more failure can stop.",
            () => _shards!.WithoutSpareVoter);
        Gauge(
            "raftkv_shard_lag_entries", "The most entries that a shard is behind, here or on a follower of this node.",
            () => _shards!.LagEntries);
        Counter(
            "raftkv_shard_leader_changes_total", "Leader changes that this node saw in all its shards.",
            _stores.Total(store => store.Replica.Raft.LeaderChanges));
    }

    private async Task FollowShardsAsync(Func<ShardSample> sample, CancellationToken stopping)
    {
        while (!_isDisposed)
        {
            _shards = sample();
            _stores.Replace(_shards.Servers);
            _node.Replace(ReplicasOf(_shards.Servers));
            await Task.Delay(_server.Replica.Raft.Options.ElectionTimeout, _server.Node.Time, stopping);
        }
    }

    private void AddClients()
    {
        var operations = (
            from operation in LabelNames<KvOperation>.All
            from result in LabelNames<KvStatus>.All
            let total = _stores.Total(store => store.Operations.Of(operation.Value, result.Value))
            select ((operation.Value, result.Value), total)).ToDictionary();
        var repeatedRequests = _stores.Total(store => store.RepeatedRequests);
        var repeatedWrites = _stores.Total(store => store.StateMachine.RepeatedWrites);
        Meter.CreateObservableCounter(
            "raftkv_operations_total",
            () => OperationCounts.Measure((operation, result) => operations[(operation, result)]()),
            description: "Commands of clients that this node has answered.");
        Meter.CreateObservableCounter(
            "raftkv_client_retries_total",
            () => (Measurement<long>[])
            [
                Labelled(repeatedRequests(), "found", "under_way"),
                Labelled(repeatedWrites(), "found", "applied"),
            ],
            description: "Requests that a client has retried, by the state of the first attempt.");
        var refusals = _server.Node.Rpc.RefusalCounts;
        Meter.CreateObservableCounter(
            "raftkv_refusals_total",
            () => LabelNames<RefusalCause>.All.Select(cause => Labelled(refusals[cause.Value], "cause", cause.Label)),
            description: "Calls that this node has refused or ended to protect itself, by cause.");
        Gauge("raftkv_sessions", "Open client sessions.", _stores.Sum(store => store.StateMachine.SessionCount));
        Gauge("raftkv_keys", "Keys in the store.", _stores.Sum(store => store.StateMachine.KeyCount));
        Gauge("raftkv_leases", "Leases in the store.", _stores.Sum(store => store.StateMachine.LeaseCount));
        Gauge(
            "raftkv_watches", "Requests that wait for changes at this node.",
            _stores.Sum(store => store.Watches.Count));
        Gauge(
            "raftkv_history_bytes", "Size of the old values that clients can still read.",
            _stores.Sum(store => store.StateMachine.SettledHistoryBytes), "By");
        Gauge(
            "etcd_mvcc_db_total_size_in_bytes", "Size of the store that counts towards the quota.",
            _stores.Sum(store => store.UsedBytes), "By");
        Gauge(
            "etcd_mvcc_db_total_size_in_use_in_bytes", "The same, because the size counts no free space.",
            _stores.Sum(store => store.UsedBytes), "By");
        Gauge(
            "etcd_server_quota_backend_bytes",
            "Size at which the store refuses to grow: the quota, or an estimate if the memory runs out first.",
            () => _shards is null ? _server.Capacity.Bytes : _shards.CapacityBytes ?? _server.StateMachine.QuotaBytes,
            "By");
    }

    private void AddMethods(IHostedClass code)
    {
        var calls = Meter.CreateCounter<long>(
            "raftkv_class_calls_total", null, "Methods of the class that this server has run, by method and result.");
        var seconds = Meter.CreateHistogram(
            "raftkv_class_call_duration_seconds", "s", "Time that a method of the class has run on this server.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = SecondsBuckets });
        code.ReportTo(new MethodMetrics(calls, seconds, _server.Node.Time));
    }

    private void AddClass(ClassServer hosted)
    {
        var store = _server.StateMachine;
        Gauge("raftkv_class_version", "The version of the class in force.", () => store.State.Class.Version.Number);
        Gauge("raftkv_class_bytes", "The memory of the class's state.", () => store.State.Class.MemoryBytes);
        Counter("raftkv_class_exceptions_total", "Exceptions of the class's methods.", () => hosted.Health.Exceptions);
        Gauge(
            "raftkv_class_clock_lag_seconds", "On the leader, how far a clock may hold back the timers of the class.",
            () => hosted.Clocks.LagMs / 1000.0, "s");
        Gauge(
            "raftkv_class_has_shadow", "Whether the class has a shadow on this server.",
            () => store.State.Class.Object.Shadow is null ? 0 : 1);
        double[] buckets = [.. SecondsBuckets, 16.384, 32.768, 65.536];
        hosted.Pauses.Seconds = Meter.CreateHistogram(
            "raftkv_class_pause_duration_seconds", "s", "Time in which the commands of the class wait, by cause.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = buckets });
    }

    private void Gauge(string name, string description, Func<long> read, string? unit = null) =>
        _node.Gauge(name, description, read, unit);

    private void Gauge(string name, string description, Func<double> read, string? unit = null) =>
        _node.Gauge(name, description, read, unit);

    private void Counter(string name, string description, Func<long> read, string? unit = null) =>
        _node.Counter(name, description, read, unit);
}
