using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>What <c>snapshot convert</c> must make of a store.</summary>
/// <param name="old">The store, as the log of its cluster yields it.</param>
internal sealed class ConvertedStore(KvStateMachine old)
{
    private readonly List<KvItem> _all = ItemsOf(old);

    /// <summary>The keys of the clients.</summary>
    public IEnumerable<KvItem> Items => _all.Where(item => !RequestRules.IsInternal(item.Key.Span));

    public bool HasClass => old.State.Class.IsUsed;

    public bool HasUsers => _all.Exists(item => RequestRules.IsInternal(item.Key.Span));

    /// <summary>The longest time of a lock's lease.</summary>
    public TimeSpan LongestLock =>
        Items.Where(IsLock).Select(item => LeaseOf(old, item.Lease)!.Ttl).DefaultIfEmpty().Max();

    /// <summary>The time that a key has left; null if it has no lease.</summary>
    public TimeSpan? LifeOf(KvItem item) => LeaseOf(old, item.Lease)?.Remaining;

    /// <summary>Checks one shard of the new backup.</summary>
    public void Check(KvStateMachine store, int shard, int shards)
    {
        var own = Items.Where(item => ShardMap.ShardOf(item.Key, shards) == shard);
        string[] expected = [.. own.Select(item => Describe(old, item))];
        string[] actual = [.. ItemsOf(store).Select(item => Describe(store, item))];
        Promise.Restore.Require(
            actual.SequenceEqual(expected),
            $"the converted shard {shard} has {actual.Except(expected).FirstOrDefault() ?? "nothing"} instead of "
            + $"{expected.Except(actual).FirstOrDefault() ?? "nothing"}");
        Promise.Revisions.Require(
            store.OldestRevision > old.Revision,
            $"the converted shard {shard} begins at revision {store.OldestRevision}, after {old.Revision}");
        foreach (var (id, _, _) in store.State.Leases.All)
        {
            Promise.Restore.Require(
                LeaseOf(old, id) is null && ShardLeases.ShardOf(id, shards) == shard,
                $"the converted shard {shard} has the lease {id:x}, which is old or belongs to another shard");
        }
    }

    private static bool IsLock(KvItem item) => item.Lease != 0 && Encoding.Latin1.GetString(item.Key.Span).EndsWith(
        $"/{(item.Lease < 0 ? "-" : "")}{Int128.Abs(item.Lease):x}", StringComparison.Ordinal);

    private static KvLease? LeaseOf(KvStateMachine store, long id) =>
        id != 0 && store.State.Leases.Read(id, store.TimeMs) is [var lease] ? lease : null;

    private static string Describe(KvStateMachine store, KvItem item)
    {
        var key = $"key {item.Key.Quoted()} = '{Encoding.Latin1.GetString(item.Value.Span)}', revisions "
            + $"{item.CreateRevision} to {item.ModRevision}, version {item.Version}";
        return LeaseOf(store, item.Lease) is { } lease
            ? $"{key}, lease with the lowest bit {lease.Id & 1} and {lease.Remaining} of {lease.Ttl}"
            : key;
    }

    private static List<KvItem> ItemsOf(KvStateMachine store)
    {
        store.State.BeginHistory();
        return [.. store.State.Store.InKeyOrder().Select(entry => store.State.Complete(entry.LiveItem))];
    }
}
