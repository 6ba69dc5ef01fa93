using System.ComponentModel;
using System.Diagnostics.Metrics;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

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

    /// <summary>etcd's buckets from 1 ms on, and three smaller ones, because a fast disk flushes in 0.1 ms.</summary>
    private static readonly double[] _seconds =
    [
        0.000_125, 0.000_25, 0.000_5, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024,
        2.048, 4.096, 8.192,
    ];

    private readonly KvServer _server;
    private readonly MeteredStores _stores;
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
        _stores = new MeteredStores(_shards?.Servers ?? [server]);
        // One program may host several classes, and exporters ignore the scope.
        KeyValuePair<string, object?>[]? tags =
            server.StateMachine.State.Class.Name is [_, ..] hostedName ? [new("class", hostedName)] : null;
        Meter = new Meter(new MeterOptions(Name) { Scope = scope, Tags = tags });
        server.Meter = Meter;
        AddElections();
        AddLog();
        AddClients();
        AddMemory();
        AddDisks();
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
        _server.Replica.Storage.FlushSeconds = null;
        _server.Replica.Proposals.Seconds = null;
        ShareHistograms();
        _server.Node.Files.Meter.SnapshotFlushes = null;
        _server.Meter = null;
        Meter.Dispose();
    }

    private void AddElections()
    {
        var raft = _server.Replica.Raft;
        Gauge("etcd_server_has_leader", "Whether this node knows a leader.", () => raft.ReportsLeader ? 1 : 0);
        Gauge("etcd_server_is_leader", "Whether this node leads.", () => raft.Role == Role.Leader ? 1 : 0);
        Gauge(
            "etcd_server_is_learner", "Whether this node has no vote.",
            () => raft.Configuration.IsVoter(raft.Id) ? 0 : 1);
        Counter(
            "etcd_server_leader_changes_seen_total", "Leader changes that this node saw.", () => raft.LeaderChanges);
        Counter(
            "raftkv_elections_started_total", "Elections that this node has started.", () => raft.ElectionsStarted);
        Counter("raftkv_elections_won_total", "Elections that this node has won.", () => raft.ElectionsWon);
        Gauge("raftkv_term", "The newest term that this node knows.", () => raft.Term.Value);
        Meter.CreateObservableGauge(
            "raftkv_role",
            () => LabelNames<Role>.All.Select(role => Labelled(raft.Role == role.Value ? 1 : 0, "role", role.Label)),
            description: "1 for the role that this node has, 0 for the others.");
    }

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
            ShareHistograms();
            await Task.Delay(_server.Replica.Raft.Options.ElectionTimeout, _server.Node.Time, stopping);
        }
    }

    private void ShareHistograms()
    {
        foreach (var store in _stores.Servers)
        {
            store.Replica.Storage.FlushSeconds = _server.Replica.Storage.FlushSeconds;
            store.Replica.Proposals.Seconds = _server.Replica.Proposals.Seconds;
        }
    }

    private void AddLog()
    {
        var (replica, raft) = (_server.Replica, _server.Replica.Raft);
        Counter(
            "etcd_server_proposals_committed_total",
            "The last log index that this node knows to be committed.",
            () => raft.CommitIndex.Value);
        Counter(
            "etcd_server_proposals_applied_total", "The last log index that this node has applied.",
            () => replica.Applied.Value);
        Gauge(
            "etcd_server_proposals_pending", "Proposals of this node that are not applied yet.",
            _stores.Sum(store => store.Replica.Proposals.Count));
        Counter(
            "etcd_server_proposals_failed_total", "Proposals of this node, and writes of its etcd API, with no result.",
            _stores.Total(store => store.Replica.Proposals.Failed));
        replica.Proposals.Seconds = Meter.CreateHistogram(
            "raftkv_proposal_duration_seconds", "s", "Time from a proposal to its result on the leader.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = _seconds });
        Gauge(
            "raftkv_log_entries", "Entries in the log since the last compaction.",
            _stores.Sum(store => store.Replica.Raft.LastIndex - store.Replica.Raft.Log.BaseIndex));
        Gauge(
            "raftkv_log_bytes", "Payload bytes in the log.",
            _stores.Sum(store => store.Replica.Raft.Log.PayloadBytes), "By");
        Counter(
            "raftkv_append_entries_sent_total", "AppendEntries messages sent to followers, heartbeats included.",
            _stores.Total(store => store.Replica.Outbox.AppendEntriesSent));
        replica.Storage.FlushSeconds = Meter.CreateHistogram(
            "etcd_disk_wal_fsync_duration_seconds", "s", "Time to write and fsync a batch of the log.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = _seconds });
        Gauge(
            "raftkv_disk_delay_seconds", "How long the current flush of the log has taken.",
            () => _stores.Servers.Append(_server).Max(store => store.Replica.Storage.FlushAge.TotalSeconds), "s");
        Counter(
            "etcd_disk_wal_write_bytes_total", "Bytes written to the log.", () => _server.Node.BytesWritten.Log, "By");
        Counter(
            "raftkv_snapshot_write_bytes_total", "Bytes written to snapshots.",
            () => _server.Node.BytesWritten.Snapshots, "By");
        var snapshotFlushes = Meter.CreateHistogram(
            "etcd_disk_backend_commit_duration_seconds", "s", "Time to fsync a part of a snapshot.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = _seconds });
        _server.Node.Files.Meter.SnapshotFlushes = (snapshotFlushes, _server.Node.Time);
        Gauge(
            "raftkv_snapshot_bytes", "Size of the newest snapshot.",
            _stores.Sum(store => store.Replica.Snapshots.NewestBytes), "By");
        Gauge(
            "raftkv_last_backup_timestamp_seconds",
            "The time of the last backup from this node, in seconds since 1970; 0: none since it started.",
            () => _server.Node.LastBackupSeconds, "s");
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
        Gauge("raftkv_connections", "Open connections of clients and other nodes.", () => _server.ConnectionCount);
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
            new InstrumentAdvice<double> { HistogramBucketBoundaries = _seconds });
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
        hosted.Pauses.Seconds = Meter.CreateHistogram(
            "raftkv_class_pause_duration_seconds", "s", "Time in which the commands of the class wait, by cause.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = [.. _seconds, 16.384, 32.768, 65.536] });
    }

    private void AddMemory()
    {
        var account = _server.Node.Memory;
        Meter.CreateObservableGauge(
            "raftkv_memory_bytes",
            () => LabelNames<MemoryUse>.All.Select(use => Labelled(account.BytesOf(use.Value), "use", use.Label)),
            "By",
            "Memory that the node holds for each use, by its own estimate.");
        Gauge(
            "raftkv_memory_limit_bytes", "Memory that the node's heap may take; 0: no limit.",
            () => account.LimitBytes, "By");
    }

    private void AddDisks()
    {
        var monitor = _server.Node.Reports.Disk;
        Add("raftkv_disk_free_bytes", "Free space on the disk.", disk => disk.FreeBytes);
        Add(
            "raftkv_disk_needed_bytes", "Space that the next full snapshots and the log's reserve need.",
            disk => disk.NeededBytes);
        Add(
            "raftkv_disk_reclaimable_bytes", "Space that the node frees by itself when it needs to.",
            disk => disk.ReclaimableBytes);

        void Add(string name, string description, Func<DiskSpace, long> bytesOf) =>
            Meter.CreateObservableGauge(name, () => Measure(bytesOf), "By", description);

        IEnumerable<Measurement<long>> Measure(Func<DiskSpace, long> bytesOf)
        {
            if (monitor.Data is { } data)
                yield return Labelled(bytesOf(data), "disk", "data");
            if (monitor.Log is { } log)
                yield return Labelled(bytesOf(log), "disk", "log");
        }
    }

    private static Measurement<long> Labelled(long value, string name, string label) =>
        new(value, new KeyValuePair<string, object?>(name, label));

    private void Gauge(string name, string description, Func<long> read, string? unit = null) =>
        Meter.CreateObservableGauge(name, read, unit, description);

    private void Gauge(string name, string description, Func<double> read, string? unit = null) =>
        Meter.CreateObservableGauge(name, read, unit, description);

    private void Counter(string name, string description, Func<long> read, string? unit = null) =>
        Meter.CreateObservableCounter(name, read, unit, description);
}
