using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>Watches changes, reads earlier revisions, and compacts them. The model checks the answers.</summary>
internal sealed class RevisionWorkload(SeedConfiguration configuration, Clerk clerk, SimCluster cluster)
{
    private readonly KvScan _range = new();

    // The next revision that the user has not watched.
    private long _next = 1;

    /// <summary>Does one of these things.</summary>
    public async Task AskAsync(IDecisions choose, CancellationToken cancellationToken)
    {
        try
        {
            switch (choose.Choose("past", 8))
            {
                case 0:
                    await clerk.ExecuteAsync(
                        KvRequest.Compact(await AnyRevisionAsync(choose, cancellationToken)), cancellationToken);
                    break;
                case < 4:
                    await ScanAsync(choose, cancellationToken);
                    break;
                default:
                    await WatchAsync(choose, cancellationToken);
                    break;
            }
        }
        catch (KvRejectedException rejected) when (rejected.Refusal is { Reason: KvReason.Compacted } compacted)
        {
            cluster.Checks.Situations.Reach(Situation.RevisionCompacted);
            _next = Math.Max(_next, (long)compacted.Limit);
        }
    }

    /// <summary>Continues where the last watch has ended, so that no change is missing over all of them.</summary>
    private async Task WatchAsync(IDecisions choose, CancellationToken cancellationToken)
    {
        var wait = choose.Between("watch", TimeSpan.Zero, configuration.ElectionTimeout * 4);
        var events = await clerk.ReadEventsAsync(_range, _next, wait, cancellationToken);
        _next = events.Revision + 1;
    }

    private async Task ScanAsync(IDecisions choose, CancellationToken cancellationToken)
    {
        var range = _range with
        {
            Revision = await AnyRevisionAsync(choose, cancellationToken),
            Prefix = choose.Choose("prefix", 2) == 1 ? "k" : KvKey.Empty,
            Limit = choose.Choose("limit", 4),
        };
        await clerk.ScanAsync(range, cancellationToken);
    }

    /// <summary>A revision that is most likely a recent one.</summary>
    private async Task<long> AnyRevisionAsync(IDecisions choose, CancellationToken cancellationToken)
    {
        var now = await clerk.ScanAsync(_range with { CountOnly = true }, cancellationToken);
        return Math.Max(1, now.Revision - choose.Choose("age", 1 << choose.Choose("age", 8)));
    }
}
