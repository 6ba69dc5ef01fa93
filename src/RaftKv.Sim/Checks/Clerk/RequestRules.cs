using System.IO.Hashing;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>The manual's rules for requests that hold in any state: limits, options, and the shard of a key.</summary>
internal static class RequestRules
{
    public static bool Writes(KvRequest request) => request.Transaction is { } transaction
        ? transaction.Then.Any(Writes) || transaction.Else.Any(Writes)
        : OperationRules.Of(request).Writes;

    /// <summary>Whether a key belongs to the cluster itself.</summary>
    public static bool IsInternal(ReadOnlySpan<byte> key) => key.StartsWith("\0raftkv/"u8);

    /// <summary>Whether a range leaves a key out, because it does not ask for the cluster's own keys.</summary>
    public static bool Hides(KvScan range, ReadOnlySpan<byte> key) => IsInternal(key) && !IsInternal(range.Prefix.Span);

    /// <summary>Whether a server with these limits runs a request.</summary>
    public static bool IsValid(KvRequest request, KvLimits limits) => IsWellFormed(request, limits)
        && Parts(request).All(part => part.Operation == KvOperation.Get || !IsInternal(part.Key.Span));

    /// <summary>Like <see cref="IsValid"/>, for a caller that may write the cluster's own keys.</summary>
    public static bool IsWellFormed(KvRequest request, KvLimits limits)
    {
        if (request.Transaction is null)
            return IsValidPart(request, limits);
        KvRequest[] parts = [.. Parts(request).Skip(1)];
        KvCompare[] compares = [.. Parts(request).SelectMany(part => part.Transaction?.Compares ?? [])];
        var bytes = parts.Sum(part => part.Key.Length + part.Value.Length)
            + compares.Sum(compare => compare.Key.Length + (compare.Expected?.Length ?? 0));
        return parts.Length + compares.Length <= limits.MaxTransactionOperations && Depth(request) <= 16
            && bytes <= limits.MaxTransactionBytes && parts.All(part => IsValidPart(part, limits))
            && parts.All(part => OperationRules.Of(part).CanBePart)
            && compares.All(compare => compare.Range is { } range ? IsPlain(range) : compare.Key.Length > 0);
    }

    /// <summary>Whether a sharded store reads all its shards for a request.</summary>
    public static bool ScansAllShards(KvRequest request) =>
        request is { Operation: KvOperation.Scan, Range: { Revision: 0 } range } && OnlyKey(range) is null;

    /// <summary>The one shard of a request, from 0; null if no single shard can run it.</summary>
    public static int? ShardOf(KvRequest request, int shards)
    {
        var keys = new List<KvKey?>();
        foreach (var part in Parts(request))
        {
            if (part.Lease != 0 || part.Operation is KvOperation.Compact or KvOperation.GrantLease
                or KvOperation.KeepLease or KvOperation.RevokeLease or KvOperation.ReadLeases)
                return null;
            if (part.Transaction is null)
                keys.Add(part.Range is null ? part.Key : OnlyKey(part.Range));
            foreach (var compare in part.Transaction?.Compares ?? [])
                keys.Add(compare.Range is null ? compare.Key : OnlyKey(compare.Range));
        }

        return keys.Select(key => key is null ? -1 : ShardOf(key, shards)).DefaultIfEmpty().Distinct().ToArray()
            is [>= 0 and var shard] ? shard : null;
    }

    /// <summary>The shard of a key, from 0. If the key has text in braces, only that text counts.</summary>
    public static int ShardOf(KvKey key, int shards)
    {
        var open = key.Span.IndexOf((byte)'{') + 1;
        var length = open == 0 ? 0 : key.Span[open..].IndexOf((byte)'}');
        return (int)(XxHash3.HashToUInt64(length > 0 ? key.Span.Slice(open, length) : key.Span) % (ulong)shards);
    }

    /// <summary>A request, and all requests within it.</summary>
    public static IEnumerable<KvRequest> Parts(KvRequest request) => request.Transaction is { } transaction
        ? transaction.Then.Concat(transaction.Else).SelectMany(Parts).Prepend(request)
        : [request];

    private static int Depth(KvRequest request) => request.Transaction is { } transaction
        ? 1 + transaction.Then.Concat(transaction.Else).Select(Depth).DefaultIfEmpty().Max()
        : 0;

    private static bool IsValidPart(KvRequest part, KvLimits limits) => part.Operation switch
    {
        KvOperation.Transaction => true,
        KvOperation.Scan or KvOperation.Watch => part.Range is { Revision: >= 0, Limit: >= 0 },
        KvOperation.DeleteRange => IsPlain(part.Range!),
        KvOperation.Compact => part.Revision > 0,
        KvOperation.GrantLease => part.Time >= TimeSpan.FromMilliseconds(1) && part.Time.TotalSeconds <= 9e9
            && part.Lease >= 0,
        KvOperation.KeepLease or KvOperation.RevokeLease => part.Lease > 0,
        KvOperation.ReadLeases => part.Lease >= 0,
        KvOperation.Get or KvOperation.Delete => part.Key.Length > 0 && part.Value.IsEmpty && HasOwnOptions(part),
        KvOperation.CompareAndSwap when IsInternal(part.Key.Span) => HasOwnOptions(part),
        KvOperation.Put or KvOperation.Append or KvOperation.CompareAndSwap => Fits(part.Key, limits)
            && part.Value.Length <= limits.MaxValueBytes && part.Lease >= 0 && HasOwnOptions(part),
        KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession or KvOperation.BeginHistory
            or KvOperation.ExpireLeases or KvOperation.Alarm or KvOperation.Call or KvOperation.Query => false,
    };

    private static bool HasOwnOptions(KvRequest part) => part.Operation == KvOperation.Put
        ? !(part.KeepValue && part.Value.Length > 0) && !(part.KeepLease && part.Lease != 0)
        : part is { Lease: 0, KeepValue: false, KeepLease: false }
            && (part.Operation == KvOperation.Delete || !part.ReturnPrevious);

    private static bool IsPlain(KvScan range) => range is { Limit: 0, Revision: 0, CountOnly: false };

    private static bool Fits(KvKey key, KvLimits limits) => key.Length > 0 && key.Length <= limits.MaxKeyBytes;

    private static KvKey? OnlyKey(KvScan range) =>
        range is { Prefix.Length: 0, To.Span: [.. var key, 0] } && key.SequenceEqual(range.From.Span)
            ? range.From : null;
}
