using System.IO.Hashing;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>The rules on which all releases must agree. Servers of one release would share a mistake in them.</summary>
internal static class StoredFormats
{
    /// <summary>The oldest version of a command that has a request.</summary>
    public static int VersionOf(KvRequest request) => RequestRules.Parts(request).Max(part => part switch
    {
        { Lease: < 0 } or { Range.HidesInternalKeys: true } => 7,
        { Transaction.Compares: var all } when all.Any(compare => compare.Range is { HidesInternalKeys: true }) => 7,
        { Transaction.Compares: var all } when all.Any(each => each != new KvCompare(each.Key, each.Expected)) => 5,
        { Operation: KvOperation.Scan or KvOperation.Transaction } when !ReferenceEquals(part, request) => 5,
        { Lease: > 0 } or { KeepValue: true } or { KeepLease: true } or { ReturnPrevious: true } => 5,
        _ => part.Operation > KvOperation.CloseSession ? 5 : 4,
    });

    /// <summary>The hash at the end of a snapshot, for a store with history, but no alarm or class.</summary>
    public static ulong HashOf(StoreState state, ulong sessions)
    {
        var items = state.In(new KvScan()).Concat(state.In(new KvScan { Prefix = "\0raftkv/" }));
        var keys = items.Aggregate(0L, (sum, item) => sum + HashOf(item, state.BeganAt));
        var leases = state.Leases.Aggregate(0L, (sum, it) => sum + Mix(it.Key, Mix(it.Value.TtlMs, it.Value.DueMs)));
        var hash = Mix(Mix(keys, state.Revision), (long)sessions);
        return (ulong)Mix(hash, Mix(Mix(state.BeganAt, state.Oldest), leases));
    }

    private static long HashOf(KvItem item, long beganAt)
    {
        var value = 0UL;
        for (var from = 0; from <= item.Value.Length; from += 512)
            value += XxHash3.HashToUInt64(item.Value.Span[from..Math.Min(from + 512, item.Value.Length)], from + 1);
        var hash = Mix(Mix((long)XxHash3.HashToUInt64(item.Key.Span), item.Value.Length), (long)value);
        var metadata = Mix(Mix(item.CreateRevision, item.ModRevision), Mix(item.Version, item.Lease));
        return item.ModRevision > beganAt ? Mix(hash, metadata) : hash;
    }

    private static long Mix(long left, long right) =>
        (long)SplitMix64.Mix((((ulong)left + 1) * 0x9E3779B97F4A7C15) + (ulong)right);
}
