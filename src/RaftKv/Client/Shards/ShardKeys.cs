using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>Finds the only shard that a request needs.</summary>
/// <param name="shards">The number of shards.</param>
internal sealed class ShardKeys(int shards)
{
    private const string HowToGrant =
        "Grant it for its key: GrantLeaseForAsync, HoldLeaseForAsync or `lease grant --for KEY`";

    /// <summary>A key in the only shard of a range; <see langword="null"/> if the range is in all shards.</summary>
    public static KvKey? AnchorOf(KvScan range) => ShardMap.TagOf(range.Prefix).IsEmpty ? range.Single : range.Prefix;

    /// <summary>Whether every shard has a part of the answer.</summary>
    public static bool ReadsAllShards(KvRequest request) => request is { Operation: KvOperation.ReadLeases, Lease: 0 }
        || (request is { Operation: KvOperation.Scan, Range: { Revision: 0 } range } && AnchorOf(range) is null);

    /// <summary>The shard of a request, from 1; <see langword="null"/> if no single shard can execute it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="problem">Why there is no such shard.</param>
    public int? Find(KvRequest request, out string? problem)
    {
        int? shard = null;
        problem = Place(request, ref shard);
        return problem is null ? shard ?? 1 : null;
    }

    private string? Place(KvRequest request, ref int? shard)
    {
        switch (request)
        {
            case { Operation: KvOperation.GrantLease }:
                return request.ForKey is { } key ? Place(key, ref shard) : $"a lease lives in one shard. {HowToGrant}";
            case { Operation: KvOperation.KeepLease or KvOperation.RevokeLease or KvOperation.ReadLeases }:
                shard = ShardLeases.ShardOf(request.Lease, shards);
                return null;
            case { Operation: KvOperation.Put, Lease: > 0 }
                when ShardLeases.ShardOf(request.Lease, shards) != ShardMap.ShardOf(request.Key, shards):
                return $"lease {request.Lease:x} is not in the shard of {request.Key.Quoted()}. {HowToGrant}. Keys "
                    + "that share a lease need the same text in braces, such as {anna}mail and {anna}name";
            case { Operation: KvOperation.Compact }:
                return "a sharded store has no common revision. Leave the call out: each shard compacts itself";
            case { Transaction: { } transaction }:
                foreach (var compare in transaction.Compares)
                {
                    if ((compare.Range is { } compared ? Place(compared, ref shard) : Place(compare.Key, ref shard))
                        is { } problem)
                        return problem;
                }

                foreach (var operation in transaction.Then.Concat(transaction.Else))
                {
                    if (Place(operation, ref shard) is { } problem)
                        return problem;
                }

                return null;
            default:
                return request.Range is { } range ? Place(range, ref shard) : Place(request.Key, ref shard);
        }
    }

    private string? Place(KvScan range, ref int? shard) => AnchorOf(range) is { } key
        ? Place(key, ref shard)
        : "a range of keys is in several shards; only a scan of the present can read it. Give the keys a prefix with "
            + "text in braces, such as {anna}/, and name that prefix";

    private string? Place(KvKey key, ref int? shard)
    {
        var own = ShardMap.ShardOf(key, shards);
        shard ??= own;
        return own == shard ? null
            : $"the keys are in several shards, such as {shard} and {own}. Keys with the same text in braces are in "
                + "one shard, such as {anna}mail and {anna}name";
    }
}
