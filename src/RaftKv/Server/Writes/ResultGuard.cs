using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Keeps the values that sessions remember for retries from filling a nearly full store, which would stop everybody's
/// writes. While memory is short, each session sends its writes that return values one at a time.
/// </summary>
internal sealed class ResultGuard(KvStateMachine machine, MemoryGuard memory)
{
    /// <summary>The most keys that an estimate looks up. It runs outside any slice.</summary>
    private const int MostLookups = 8;

    /// <summary>The estimates of the writes that are proposed and not applied yet.</summary>
    public long PendingBytes { get; set; }

    /// <summary>Estimates the values in the result of a write, from those that its keys have now.</summary>
    public long CostOf(KvRequest request)
    {
        var lookups = 0;
        var bytes = CostOf(request, ref lookups);
        return bytes < machine.Sizes.LeastCountedResultBytes ? 0 : bytes;
    }

    /// <summary>
    /// Whether a write must be sent again later. A session's oldest write never must, because it acknowledges the
    /// earlier results, and so frees their memory.
    /// </summary>
    public bool MustWait(KvCommand write, long cost) =>
        cost > 0 && cost + PendingBytes > memory.FreeBytesForResults
        && write.RequestId != write.FirstUnacknowledged;

    private long CostOf(KvRequest request, ref int lookups)
    {
        if (request.Transaction is { } transaction)
            return Math.Max(CostOf(transaction.Then, ref lookups), CostOf(transaction.Else, ref lookups));
        var returnsValue = request.ReturnPrevious || (request.Traits.ReturnsValues && !request.IsOfClass);
        if (!returnsValue || request.Range is { KeysOnly: true } or { CountOnly: true })
            return 0;
        if ((request.Range is { } range ? range.Single : request.Key) is not { } key)
            return 0;
        lookups++;
        return machine.State.Store.Find(key)?.Length ?? 0;
    }

    private long CostOf(IReadOnlyList<KvRequest> parts, ref int lookups)
    {
        var bytes = 0L;
        for (var i = 0; i < parts.Count && lookups < MostLookups; i++)
            bytes += CostOf(parts[i], ref lookups);
        return bytes;
    }
}
