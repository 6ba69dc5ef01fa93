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
    public static bool ReadsAllShards(KvRequest request) => request is { Operation: KvOperation.ReadLeases, Lease: 0 }
        || (request is { Operation: KvOperation.Scan, Range: { Revision: 0 } range } && ShardOf(range, 1) is null);

    /// <summary>The one shard of a request, from 0; null if no single shard can run it.</summary>
    public static int? ShardOf(KvRequest request, int shards)
    {
        var needed = Parts(request).SelectMany(part => ShardsOf(part, shards)).DefaultIfEmpty(0);
        return needed.Distinct().ToArray() is [var shard] ? shard : null;
    }

    /// <summary>The shard of a key, from 0. If the key has text in braces, only that text counts.</summary>
    public static int ShardOf(KvKey key, int shards) =>
        (int)(XxHash3.HashToUInt64((TagOf(key) ?? key).Span) % (ulong)shards);

    /// <summary>The shard of a single key or of a prefix with a tag; null for other ranges.</summary>
    public static int? ShardOf(KvScan range, int shards) =>
        (TagOf(range.Prefix) is null ? OnlyKey(range) : range.Prefix) is { } key ? ShardOf(key, shards) : null;

    public static int ShardOfLease(long id, int shards) => (int)(Math.Abs(id / 2) % shards);

    /// <summary>The text before the keys of a lock in a store with shards.</summary>
    public static string QueueOf(string name) => TagOf(name) is null
        ? "{" + $"{XxHash3.HashToUInt64(((KvKey)name).Span):x16}"[8..] + "}" + name
        : name;

    /// <summary>A request, and all requests within it.</summary>
    public static IEnumerable<KvRequest> Parts(KvRequest request) => request.Transaction is { } transaction
        ? transaction.Then.Concat(transaction.Else).SelectMany(Parts).Prepend(request)
        : [request];

    private static IEnumerable<int?> ShardsOf(KvRequest part, int shards) => part switch
    {
        { Transaction: { } transaction } => transaction.Compares.Select(
            compare => compare.Range is null ? ShardOf(compare.Key, shards) : ShardOf(compare.Range, shards)),
        { Operation: KvOperation.GrantLease, ForKey: { } key } => [ShardOf(key, shards)],
        { Operation: KvOperation.GrantLease or KvOperation.Compact } => [null],
        { Range: { } range } => [ShardOf(range, shards)],
        { Key.Length: 0 } => [ShardOfLease(part.Lease, shards)],
        { Lease: 0 } => [ShardOf(part.Key, shards)],
        _ => [ShardOf(part.Key, shards), ShardOfLease(part.Lease, shards)],
    };

    private static KvKey? TagOf(KvKey key)
    {
        var open = key.Span.IndexOf((byte)'{') + 1;
        var length = open == 0 ? 0 : key.Span[open..].IndexOf((byte)'}');
        return length > 0 ? new KvKey(key.Span.Slice(open, length)) : null;
    }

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
