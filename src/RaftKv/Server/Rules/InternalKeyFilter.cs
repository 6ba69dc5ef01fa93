using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Leaves the cluster's own keys out of a client's scans and watches. Only a range that has no other keys shows them,
/// and that needs the role root.
/// </summary>
/// <remarks>It changes the answer and not the command, so all members apply the same.</remarks>
internal sealed class InternalKeyFilter(KvStateMachine store)
{
    /// <summary>Whether the answer to a request could show an internal key that it has not asked for.</summary>
    public static bool AppliesTo(KvRequest request)
    {
        if (request.Transaction is { } transaction)
            return transaction.Then.Any(AppliesTo) || transaction.Else.Any(AppliesTo);
        return request is { Operation: KvOperation.Scan or KvOperation.Watch, Range: { } range }
            && InternalKeys.Overlaps(range) && !InternalKeys.Encloses(range);
    }

    /// <summary>Raises the limits of scans, so that their pages are still full without the internal keys.</summary>
    public KvRequest Widen(KvRequest request)
    {
        if (!AppliesTo(request))
            return request;
        if (request.Transaction is { } transaction)
        {
            KvRequest[] then = [.. transaction.Then.Select(Widen)];
            KvRequest[] otherwise = [.. transaction.Else.Select(Widen)];
            return request with { Transaction = new KvTransaction(transaction.Compares, then, otherwise) };
        }

        var range = request.Range!;
        if (range.Limit is <= 0 or >= KvLimits.HighestScanItems)
            return request;
        var hidden = (int)CountInternalKeys(range, range.Revision);
        return request with { Range = range with { Limit = range.Limit + hidden } };
    }

    /// <summary>Whether an internal key has come while a scan waited, so that its page may be short.</summary>
    /// <param name="request">The request as the client has sent it.</param>
    /// <param name="widened">The request that has run.</param>
    public bool HidesMore(KvRequest request, KvRequest widened) =>
        request.Operation == KvOperation.Scan && Widen(request).Range!.Limit > widened.Range!.Limit;

    /// <summary>Removes the internal keys from a result.</summary>
    /// <param name="request">The request as the client has sent it.</param>
    /// <param name="result">The result of the widened request.</param>
    public KvResult Filter(KvRequest request, KvResult result)
    {
        if (!AppliesTo(request))
            return result;
        if (request.Transaction is { } transaction && result.Results is { } results)
        {
            var parts = result.Succeeded ? transaction.Then : transaction.Else;
            return result with { Results = [.. parts.Zip(results, Filter)] };
        }

        if (result.Events is { } events)
        {
            KvEvent[] changes = [.. events.Changes.Where(change => !change.Key.IsInternal)];
            return result with { Events = events with { Changes = changes } };
        }

        return result.Page is { } page ? result with { Page = Filter(request.Range!, page, result.Revision) } : result;
    }

    private KvPage Filter(KvScan range, KvPage page, long storeRevision)
    {
        var items = page.Items.Where(item => !item.Key.IsInternal).ToList();
        long hidden = page.Items.Count - items.Count;
        var hasAllInternalKeys = !range.CountOnly && (page.Next is null || page.Next >= InternalKeys.End);
        if (!hasAllInternalKeys)
            hidden = Math.Max(hidden, CountInternalKeys(range, range.Revision > 0 ? range.Revision : storeRevision));

        var next = page.Next;
        if (range.Limit > 0 && items.Count > range.Limit)
        {
            next = items[range.Limit].Key;
            items.RemoveRange(range.Limit, items.Count - range.Limit);
        }

        if (next is { IsInternal: true })
            next = range.Contains(InternalKeys.End.Span) ? InternalKeys.End : null;
        return page with { Items = items, Next = next, Count = Math.Max(0, page.Count - hidden) };
    }

    private long CountInternalKeys(KvScan range, long revision)
    {
        // A compaction may have overtaken a long read.
        revision = revision == 0 ? 0 : Math.Max(revision, store.OldestRevision);
        var overlap = InternalKeys.All with { From = range.First, To = range.End, Revision = revision };
        // A page may hold fewer keys than there are. Only a store with a history can count them.
        var page = store.Query(KvRequest.Scan(overlap with { CountOnly = store.HasHistory })).Page;
        return page is null ? 0 : Math.Max(page.Count, page.Items.Count);
    }
}
