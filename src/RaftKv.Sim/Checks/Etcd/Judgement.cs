using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>The verdict on the calls of a run.</summary>
/// <param name="First">The earliest broken promise; null if there is none.</param>
/// <param name="IsUndecided">Whether the search has reached its limit. Then the finding is only a suspicion.</param>
/// <param name="Last">The end of the order that the search has found.</param>
internal sealed record Judgement(Finding? First, bool IsUndecided = false, Instant? Last = null)
{
    /// <summary>Judges the calls.</summary>
    /// <param name="calls">All calls, in the order in which they began.</param>
    /// <param name="changes">The events that the watch of all keys has reported.</param>
    /// <param name="configuration">The settings of the seed.</param>
    /// <param name="own">The compactions that leaders have made by themselves.</param>
    /// <param name="start">The state before the calls; null: the empty store.</param>
    /// <param name="users">The users that the log has stored; null: the search must guess them.</param>
    public static Judgement Of(
        IReadOnlyList<Exchange> calls, IEnumerable<Event> changes, SeedConfiguration configuration,
        IEnumerable<Exchange>? own = null, Instant? start = null, UsersLog? users = null)
    {
        if (SharedKey(calls) is { } shared)
            return new(shared);
        var rules = new StoreRules(configuration);
        var all = calls.Concat(own ?? []).OrderBy(call => call.CalledTicks).ToList();
        start ??= Instant.Empty;
        var evidence = new Evidence(all, rules, configuration, start.Revision);
        var byRevision = changes.ToLookup(change => change.Kv.ModRevision);
        var search = new OrderSearch(evidence, rules, byRevision, users ?? new UsersLog());
        if (search.Run(start) is not { Keys: var keys } last)
            return new(search.Explain(), search.IsUndecided);
        var compactions = all
            .Where(call => call.Request is CompactionRequest && (call.IsUnknown || call.Error is null)).ToList();
        var refusals = new EtcdRefusals(all, configuration);
        var fragmentBytes = configuration.Etcd!.Limits.MaxRequestBytes;
        var watches = calls.Where(call => call.Request is WatchRequest)
            .Select(call => new WatchCheck(call, keys, compactions, fragmentBytes, refusals.MayRefuse(call)).Run());
        var members = new MemberChecks(keys, calls, compactions);
        var first = calls.SelectMany(members.Check).Concat(watches.OfType<Finding>())
            .Concat(SnapshotCheck.Run(last, all, rules)).Concat(refusals.Check()).MinBy(finding => finding.Ticks);
        return new(first, Last: last);
    }

    /// <summary>Callers with one lease are one owner. Callers without a lease must not become one.</summary>
    private static Finding? SharedKey(IEnumerable<Exchange> calls) => calls
        .Where(call => call.Response is not null && Line.Of(call.Request) is { Lease: 0 })
        .GroupBy(call => Line.Of(call.Request)!.LeaseOf(call))
        .Select(owners => owners.OrderBy(call => call.EndedTicks).ToList() is [var first, var second, ..]
            ? new Finding(second.EndedTicks, EtcdProperties.OneOwner,
                $"{first} and {second} both win, with the same key and lease {owners.Key}")
            : null)
        .FirstOrDefault(finding => finding is not null);
}
