using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.Settings;
using Sizes = RaftKv.Consensus.Sizes;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// The rule for refusals: a member may refuse a call only while the seed causes a shortage for it. Only the settings,
/// the calls and the faults decide that. The model does not get a refused call, so it notices any change by one.
/// </summary>
/// <param name="calls">All calls, also the leader's own compactions.</param>
/// <param name="configuration">The settings of the seed.</param>
internal sealed class EtcdRefusals(IReadOnlyList<Exchange> calls, SeedConfiguration configuration)
{
    /// <summary>The lists of all clients together never need this much memory.</summary>
    private const int AmpleBytes = 1_000_000;

    /// <returns>The calls that a member has refused, or has left without their response, for no reason.</returns>
    public IEnumerable<Finding> Check() =>
        from call in calls
        where (call.IsRefused || call.LacksResponse) && !MayRefuse(call)
        select new Finding(call.EndedTicks, EtcdProperties.Refusals,
            $"{call} fails with \"{call.Error!.Text}\", but the seed has caused no shortage for it");

    /// <summary>Whether the seed has caused a shortage for a call at some moment of it.</summary>
    public bool MayRefuse(Exchange call) => call.Request switch
    {
        LeaseKeepAliveRequest => false,
        DefragmentRequest when configuration.Faults.DiskErrorEvery > TimeSpan.Zero => true,
        DefragmentRequest when configuration.ClusterFaults.SpareDiskBytes > 0 => true,
        DefragmentRequest when configuration.SpareBytesOfNewDisks > 0 && call.Member >= configuration.Nodes => true,
        SnapshotRequest when MayFallBehind(call) => true,
        WatchRequest => ShortagesDuring(call).Any(),
        _ when IsList(call) => ShortagesDuring(call).Any() || CompetesWithList(call),
        _ => ShortagesDuring(call).Any(shortage => shortage.TakesAll),
    };

    /// <summary>Whether the response to a call may have many keys.</summary>
    private static bool IsList(Exchange call) => call.Request is SnapshotRequest || KeyCalls.PartsOf(call.Request)
        .Any(part => part is TxnRequest or RangeRequest { RangeEnd.IsEmpty: false }
            or DeleteRangeRequest { RangeEnd.IsEmpty: false, PrevKv: true });

    private static IEnumerable<Shortage> ShortagesDuring(Exchange call) => call.Shortages
        .Where(shortage => shortage.FromTicks <= call.EndedTicks && shortage.UntilTicks >= call.CalledTicks);

    private bool CompetesWithList(Exchange call) =>
        configuration.Etcd!.Limits.MaxRangeMemoryBytes < AmpleBytes && calls.Any(
            other => other != call && other.Process == call.Process && IsList(other)
                && other.CalledTicks <= call.EndedTicks && other.ServedUntilTicks >= call.CalledTicks);

    /// <summary>Whether a compaction may have overtaken a reader, in a seed with little room for its history.</summary>
    private bool MayFallBehind(Exchange call) =>
        (configuration.Sizes.BacklogBytes < Sizes.Default.BacklogBytes || configuration.Etcd!.Space?.QuotaBytes > 0)
        && calls.Any(other => other.Request is CompactionRequest && other.CalledTicks <= call.EndedTicks);
}
