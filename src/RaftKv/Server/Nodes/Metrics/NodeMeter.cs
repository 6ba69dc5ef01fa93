using System.Diagnostics.Metrics;
using RaftKv.Consensus;
using RaftKv.Scheduling;
using static RaftKv.Server.MetricValues;

namespace RaftKv.Server;

/// <summary>
/// The metrics that every node has, whatever it replicates. Sizes and counts are sums over its groups. Roles, terms and
/// indexes have no sum, so they are those of the first group.
/// </summary>
internal sealed class NodeMeter<TResult>
{
    private readonly Meter _meter;
    private readonly RaftNode _node;
    private readonly Replica<TResult> _first;
    private readonly MeteredGroups<Replica<TResult>> _groups;

    /// <summary>Adds the instruments to a meter. Call it on the node's loop.</summary>
    public NodeMeter(Meter meter, RaftNode node, Replica<TResult> first, Replica<TResult>[] groups)
    {
        _meter = meter;
        _node = node;
        _first = first;
        _groups = new MeteredGroups<Replica<TResult>>(groups);
        AddElections();
        AddCondition();
        AddLog();
        Gauge("raftkv_connections", "Open connections of clients and other nodes.", () => node.Rpc.Accepted.Count);
        AddMemory();
        AddDisks();
        AddCertificate();
        if (node.Platform.LongestTurn is { } longest)
            Gauge(
                "raftkv_loop_turn_max_seconds", "Longest turn of the node's loop within the last one to two minutes.",
                () => longest().TotalSeconds);
        ShareHistograms();
    }

    /// <summary>Replaces the groups that are summed up.</summary>
    public void Replace(Replica<TResult>[] groups)
    {
        _groups.Replace(groups);
        ShareHistograms();
    }

    /// <summary>Takes the histograms away from the node, before the meter is disposed.</summary>
    public void StopRecording()
    {
        _first.Storage.FlushSeconds = null;
        _first.Proposals.Seconds = null;
        ShareHistograms();
        _node.Files.Meter.SnapshotFlushes = null;
    }

    public void Gauge(string name, string description, Func<long> read, string? unit = null) =>
        _meter.CreateObservableGauge(name, read, unit, description);

    public void Gauge(string name, string description, Func<double> read, string? unit = null) =>
        _meter.CreateObservableGauge(name, read, unit, description);

    public void Counter(string name, string description, Func<long> read, string? unit = null) =>
        _meter.CreateObservableCounter(name, read, unit, description);

    private void ShareHistograms()
    {
        foreach (var replica in _groups.All)
        {
            replica.Storage.FlushSeconds = _first.Storage.FlushSeconds;
            replica.Proposals.Seconds = _first.Proposals.Seconds;
        }
    }

    private void AddElections()
    {
        var raft = _first.Raft;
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
        Gauge("raftkv_voters", "Voters that this node knows.", () => raft.Configuration.Voters.Count);
        Gauge("raftkv_term", "The newest term that this node knows.", () => raft.Term.Value);
        _meter.CreateObservableGauge(
            "raftkv_role",
            () => LabelNames<Role>.All.Select(role => Labelled(raft.Role == role.Value ? 1 : 0, "role", role.Label)),
            description: "1 for the role that this node has, 0 for the others.");
    }

    private void AddCertificate()
    {
        Add("raftkv_certificate_expiry_timestamp_seconds", "When the next certificate expires", expiry => expiry.At);
        Add("raftkv_certificate_renewal_timestamp_seconds", "When it is due for renewal", expiry => expiry.Due);

        void Add(string name, string description, Func<CertificateExpiry, DateTimeOffset> timeOf) =>
            _meter.CreateObservableGauge(
                name,
                () => _node.Health.Certificate() is { } expiry
                    ? [new Measurement<long>(timeOf(expiry).ToUnixTimeSeconds())]
                    : Array.Empty<Measurement<long>>(),
                description: $"{description}, in seconds since 1970.");
    }

    private void AddCondition()
    {
        _meter.CreateObservableGauge(
            "raftkv_member_condition", Measure,
            description: "0: the node is current, 1: behind, 2: stuck. With several groups, the worst counts.");

        // A node with shards need not be in the controller.
        Measurement<long> Measure()
        {
            var reports = _groups.All.Append(_first).Select(replica => replica.Condition.Report);
            var worst = reports.MaxBy(report => (report.Cause != ConditionCause.NoMember, report.Condition))!;
            var cause = LabelNames<ConditionCause>.All.First(each => each.Value == worst.Cause);
            return Labelled((long)worst.Condition, "cause", cause.Label);
        }
    }

    private void AddLog()
    {
        var raft = _first.Raft;
        Counter(
            "etcd_server_proposals_committed_total",
            "The last log index that this node knows to be committed.",
            () => raft.CommitIndex.Value);
        Counter(
            "etcd_server_proposals_applied_total", "The last log index that this node has applied.",
            () => _first.Applied.Value);
        Gauge(
            "etcd_server_proposals_pending", "Proposals of this node that are not applied yet.",
            _groups.Sum(each => each.Proposals.Count));
        Counter(
            "etcd_server_proposals_failed_total", "Proposals of this node, and writes of its etcd API, with no result.",
            _groups.Total(each => each.Proposals.Failed));
        _first.Proposals.Seconds = _meter.CreateHistogram(
            "raftkv_proposal_duration_seconds", "s", "Time from a proposal to its result on the leader.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = SecondsBuckets });
        Gauge(
            "raftkv_log_entries", "Entries in the log since the last compaction.",
            _groups.Sum(each => each.Raft.LastIndex - each.Raft.Log.BaseIndex));
        Gauge(
            "raftkv_log_bytes", "Payload bytes in the log.",
            _groups.Sum(each => each.Raft.Log.PayloadBytes), "By");
        Counter(
            "raftkv_append_entries_sent_total", "AppendEntries messages sent to followers, heartbeats included.",
            _groups.Total(each => each.Outbox.AppendEntriesSent));
        _first.Storage.FlushSeconds = _meter.CreateHistogram(
            "etcd_disk_wal_fsync_duration_seconds", "s", "Time to write and fsync a batch of the log.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = SecondsBuckets });
        Gauge(
            "raftkv_disk_delay_seconds", "How long the current flush of the log has taken.",
            () => _groups.All.Append(_first).Max(each => each.Storage.FlushAge.TotalSeconds), "s");
        Counter(
            "etcd_disk_wal_write_bytes_total", "Bytes written to the log.", () => _node.BytesWritten.Log, "By");
        Counter(
            "raftkv_snapshot_write_bytes_total", "Bytes written to snapshots.",
            () => _node.BytesWritten.Snapshots, "By");
        var snapshotFlushes = _meter.CreateHistogram(
            "etcd_disk_backend_commit_duration_seconds", "s", "Time to fsync a part of a snapshot.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = SecondsBuckets });
        _node.Files.Meter.SnapshotFlushes = (snapshotFlushes, _node.Time);
        Gauge(
            "raftkv_snapshot_bytes", "Size of the newest snapshot.",
            _groups.Sum(each => each.Snapshots.NewestBytes), "By");
        Gauge(
            "raftkv_last_backup_timestamp_seconds",
            "The time of the last backup from this node, in seconds since 1970; 0: none since it started.",
            () => _node.LastBackupSeconds, "s");
    }

    private void AddMemory()
    {
        var account = _node.Memory;
        _meter.CreateObservableGauge(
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
        var monitor = _node.Space.Own;
        Add("raftkv_disk_free_bytes", "Free space on the disk.", disk => disk.FreeBytes);
        Add(
            "raftkv_disk_needed_bytes", "Space that the next full snapshots and the log's reserve need.",
            disk => disk.NeededBytes);
        Add(
            "raftkv_disk_reclaimable_bytes", "Space that the node frees by itself when it needs to.",
            disk => disk.ReclaimableBytes);

        void Add(string name, string description, Func<DiskSpace, long> bytesOf) =>
            _meter.CreateObservableGauge(name, () => Measure(bytesOf), "By", description);

        IEnumerable<Measurement<long>> Measure(Func<DiskSpace, long> bytesOf)
        {
            if (monitor.Data is { } data)
                yield return Labelled(bytesOf(data), "disk", "data");
            if (monitor.Log is { } log)
                yield return Labelled(bytesOf(log), "disk", "log");
        }
    }
}
