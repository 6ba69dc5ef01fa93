using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftKv.Rigs;

/// <summary>
/// The conditions of the alerts in etcd's <c>contrib/mixin</c>, for two scrapes of one member. An alert with two
/// severities has its lower threshold. <c>etcdInsufficientMembers</c> is missing, because it reads none of our metrics.
/// </summary>
internal sealed partial class EtcdAlerts(MetricsText before, MetricsText after, TimeSpan window)
{
    private const string Size = "etcd_mvcc_db_total_size_in_bytes";
    private const string SizeInUse = "etcd_mvcc_db_total_size_in_use_in_bytes";
    private const string Quota = "etcd_server_quota_backend_bytes";

    /// <summary>The names of the alerts that fire, without the two of gRPC, and without the prefix "etcd".</summary>
    public IEnumerable<string> Firing => new Dictionary<string, bool>
    {
        ["MembersDown"] = Increases("etcd_network_peer_sent_failures_total{").Any(each => RateOf(each.Value) > 0.01),
        ["NoLeader"] = after["etcd_server_has_leader"] == 0,
        ["HighNumberOfLeaderChanges"] = Increase("etcd_server_leader_changes_seen_total") >= 4,
        ["MemberCommunicationSlow"] = SlowSeries("etcd_network_peer_round_trip_time_seconds", 0.15).Any(),
        ["HighNumberOfFailedProposals"] = RateOf(Increase("etcd_server_proposals_failed_total")) > 5,
        ["HighFsyncDurations"] = SlowSeries("etcd_disk_wal_fsync_duration_seconds", 0.5).Any(),
        ["HighCommitDurations"] = SlowSeries("etcd_disk_backend_commit_duration_seconds", 0.25).Any(),
        ["DatabaseQuotaLowSpace"] = after[Size] > 0.95 * after[Quota],
        ["ExcessiveDatabaseGrowth"] = after[Size] + (RateOf(Increase(Size)) * 4 * 3600) > after[Quota],
        ["DatabaseHighFragmentationRatio"] = after[SizeInUse] < after[Size] / 2,
    }.Where(alert => alert.Value).Select(alert => alert.Key);

    /// <summary>The methods for which <c>etcdGRPCRequestsSlow</c> fires.</summary>
    public IEnumerable<string> SlowMethods => SlowSeries("grpc_server_handling_seconds", 0.15)
        .Where(series => Label(series, "grpc_type") == "unary").Select(series => Label(series, "grpc_method"));

    /// <summary>The methods for which <c>etcdHighNumberOfFailedGRPCRequests</c> fires.</summary>
    public IEnumerable<string> FailingMethods =>
        from series in Increases("grpc_server_handled_total{")
        group series by Label(series.Key, "grpc_method") into calls
        where calls.Where(each => IsFailure(Label(each.Key, "grpc_code"))).Sum(each => each.Value)
            > 0.01 * calls.Sum(each => each.Value)
        select calls.Key;

    private static bool IsFailure(string code) => code is "Unknown" or "FailedPrecondition" or "ResourceExhausted"
        or "Internal" or "Unavailable" or "DataLoss" or "DeadlineExceeded";

    private static string Label(string series, string name) =>
        Regex.Match(series, $"[{{,]{name}=\"([^\"]*)\"").Groups[1].Value;

    /// <summary>Interpolates within a bucket, as Prometheus does.</summary>
    private static double Percentile99(IEnumerable<KeyValuePair<string, double>> buckets)
    {
        var rank = 0.99 * buckets.Max(bucket => bucket.Value);
        var (lowerBound, lowerCount) = (0.0, 0.0);
        foreach (var (series, count) in buckets.Where(bucket => rank > 0 && Label(bucket.Key, "le") != "+Inf"))
        {
            var bound = double.Parse(Label(series, "le"), CultureInfo.InvariantCulture);
            if (count >= rank)
                return lowerBound + ((bound - lowerBound) * (rank - lowerCount) / (count - lowerCount));
            (lowerBound, lowerCount) = (bound, count);
        }

        return lowerBound;
    }

    [GeneratedRegex(",?le=\"[^\"]*\"")]
    private static partial Regex Bound();

    private IEnumerable<string> SlowSeries(string histogram, double seconds) => Increases($"{histogram}_bucket{{")
        .GroupBy(bucket => Bound().Replace(bucket.Key, ""))
        .Where(buckets => Percentile99(buckets) > seconds).Select(buckets => buckets.Key);

    private IEnumerable<KeyValuePair<string, double>> Increases(string prefix) => after.Samples.Keys
        .Where(series => series.StartsWith(prefix, StringComparison.Ordinal))
        .Select(series => KeyValuePair.Create(series, Increase(series)));

    private double Increase(string series) => after[series] - before.Samples.GetValueOrDefault(series);

    private double RateOf(double increase) => increase / window.TotalSeconds;
}
