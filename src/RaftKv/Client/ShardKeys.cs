using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>Finds the only shard that a request needs.</summary>
/// <param name="shards">The number of shards.</param>
internal sealed class ShardKeys(int shards)
{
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
            case { Lease: not 0 } or { Operation: KvOperation.GrantLease or KvOperation.ReadLeases }:
                return "a sharded store has no leases";
            case { Operation: KvOperation.Compact }:
                return "a sharded store has no common revision";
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

    private string? Place(KvScan range, ref int? shard) => range.Single is { } key
        ? Place(key, ref shard)
        : "a range of keys is in several shards; only a scan of the present can read it";

    private string? Place(KvKey key, ref int? shard)
    {
        var own = ShardMap.ShardOf(key, shards);
        shard ??= own;
        return own == shard ? null
            : $"the keys are in several shards, such as {shard} and {own}. Keys with the same text in braces are in "
                + "one shard, such as {anna}mail and {anna}name";
    }
}
