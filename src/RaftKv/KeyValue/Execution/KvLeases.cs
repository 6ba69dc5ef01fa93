using System.Collections;
using System.Collections.Immutable;
using RaftKv.Scheduling;
using Terms = (long Id, long TtlMs, long DueMs);

namespace RaftKv.KeyValue;

/// <summary>
/// The leases with their keys. A lease ends in the time of the log, see <see cref="KvCommand.TimeMs"/>. Leases change
/// only when log entries are applied, and they are part of the snapshot.
/// </summary>
/// <remarks>A reader shares the sets of leases and keys instead of copying them. A change copies its path.</remarks>
internal sealed class KvLeases(WorkMeter work)
{
    /// <summary>The approximate memory of a lease without its keys, and of each key's slot in it.</summary>
    private const int OverheadBytes = 200;
    private const int KeyBytes = 64;

    private const long SlotBytes = 28;
    private const long LeaseObjectsBytes = 208;
    private const long KeyNodeBytes = 48;

    /// <summary>The work of a change in a sorted set.</summary>
    private const int TreeWork = 4;

    /// <summary>
    /// The most changes before a set is shared again. Sharing visits all changes since the last time.
    /// </summary>
    private const int ChangesBetweenSharing = 1_024;

    private readonly Dictionary<long, Lease> _byId = [];
    private readonly ImmutableSortedSet<Terms>.Builder _terms = ImmutableSortedSet.CreateBuilder<Terms>();

    // In the order in which they end.
    private readonly SortedSet<(long DueMs, long Id)> _due = [];
    private long _keys;
    private long _changes;

    public int Count => _byId.Count;

    public long MemoryBytes => ((long)OverheadBytes * Count) + (KeyBytes * _keys);

    /// <summary>The real memory. <see cref="MemoryBytes"/> is that of the quota, on which all releases agree.</summary>
    public long ResidentBytes => (SlotBytes * _byId.Capacity) + (LeaseObjectsBytes * Count) + (KeyNodeBytes * _keys);

    /// <summary>The leases' part of the state hash. Each entry's hash covers the entry's lease.</summary>
    public ulong Digest { get; private set; }

    /// <summary>When the next lease ends; <see cref="long.MaxValue"/> if there is none.</summary>
    public long NextDueMs => _due.Count > 0 ? _due.Min.DueMs : long.MaxValue;

    /// <summary>The lease that ends next.</summary>
    public long Next => _due.Min.Id;

    /// <summary>All leases as they are now, in order of their ids.</summary>
    public IReadOnlyList<Terms> All => _terms.ToImmutable();

    /// <summary>Collects the changes since the last snapshot; <see langword="null"/> before the first one.</summary>
    public ChangedLeases? Changes { get; set; }

    /// <summary>Collects the changes since the open optional cut; <see langword="null"/> without one.</summary>
    public ChangedLeases? ChangesSinceCut { get; set; }

    public bool Contains(long id) => _byId.ContainsKey(id);

    /// <summary>The TTL of a lease; <see langword="null"/> if there is none with that id.</summary>
    public long? TtlMsOf(long id) => _byId.GetValueOrDefault(id)?.TtlMs;

    /// <summary>All leases as they are now, with the negative ids last.</summary>
    public IEnumerable<Terms> InUnsignedOrder()
    {
        var all = _terms.ToImmutable();
        // No lease has the id 0.
        var negative = ~all.IndexOf(default);
        return Enumerable.Range(negative, all.Count).Select(position => all[position % all.Count]);
    }

    /// <summary>Adds a lease, or changes its time. It keeps its keys.</summary>
    public void Set(long id, long ttlMs, long dueMs)
    {
        if (_byId.TryGetValue(id, out var lease))
            Remove(id);
        else
            lease = new Lease();
        (lease.TtlMs, lease.DueMs) = (ttlMs, dueMs);
        _byId.Add(id, lease);
        _terms.Add((id, ttlMs, dueMs));
        CountChange(_terms);
        Changes?.Added(id, ttlMs, dueMs);
        ChangesSinceCut?.Added(id, ttlMs, dueMs);
        _due.Add((dueMs, id));
        Digest += DigestOf(id, ttlMs, dueMs);
    }

    /// <summary>Gives a lease its full time again.</summary>
    /// <returns>The lease; <see langword="null"/> if it does not exist.</returns>
    public KvLease? Renew(long id, long nowMs)
    {
        if (!_byId.TryGetValue(id, out var lease))
            return null;
        Set(id, lease.TtlMs, nowMs + lease.TtlMs);
        return Describe((id, lease.TtlMs, lease.DueMs), nowMs, []);
    }

    /// <summary>Removes a lease. It must have no keys.</summary>
    public void Remove(long id)
    {
        if (!_byId.Remove(id, out var lease))
            return;
        _terms.Remove((id, lease.TtlMs, lease.DueMs));
        CountChange(_terms);
        Changes?.Removed(id);
        ChangesSinceCut?.Removed(id);
        _due.Remove((lease.DueMs, id));
        Digest -= DigestOf(id, lease.TtlMs, lease.DueMs);
    }

    /// <summary>The first key of a lease; <see langword="null"/> if it has none.</summary>
    public KvKey? FirstKeyOf(long id) => _byId.GetValueOrDefault(id)?.Keys.Min?.Key;

    /// <summary>Whether a lease has a key in a range.</summary>
    public bool HasKeyIn(long id, KvScan range)
    {
        if (_byId.GetValueOrDefault(id)?.Keys is not { } keys)
            return false;
        work.Visit(TreeWork);
        var found = keys.IndexOf(new KvEntry(range.First));
        var first = found < 0 ? ~found : found;
        return first < keys.Count && range.Reaches(keys[first].KeyBytes);
    }

    /// <summary>Moves an entry of the store from one lease to another; 0: none.</summary>
    public void Move(KvEntry entry, long from, long to)
    {
        if (from == to)
            return;
        if (from != 0 && _byId[from].Keys.Remove(entry))
        {
            _keys--;
            CountChange(_byId[from].Keys);
        }

        if (to != 0 && _byId[to].Keys.Add(entry))
        {
            _keys++;
            CountChange(_byId[to].Keys);
        }
    }

    /// <summary>Describes a lease with its keys; 0: all leases without them.</summary>
    public IReadOnlyList<KvLease> Read(long id, long nowMs)
    {
        work.Visit();
        if (id == 0)
            return new LeaseList(All, nowMs);
        return _byId.TryGetValue(id, out var lease)
            ? [Describe((id, lease.TtlMs, lease.DueMs), nowMs, new KeyList(lease.Keys.ToImmutable()))]
            : [];
    }

    private static KvLease Describe(Terms lease, long nowMs, IReadOnlyList<KvKey> keys) =>
        new(lease.Id, TimeSpan.FromMilliseconds(lease.TtlMs))
        {
            Remaining = TimeSpan.FromMilliseconds(Math.Max(0, lease.DueMs - nowMs)),
            Keys = keys,
        };

    private static ulong DigestOf(long id, long ttlMs, long dueMs) =>
        HashMixer.Mix((ulong)id, HashMixer.Mix((ulong)ttlMs, (ulong)dueMs));

    private void CountChange<T>(ImmutableSortedSet<T>.Builder set)
    {
        work.Visit(TreeWork);
        if (++_changes % ChangesBetweenSharing == 0)
            set.ToImmutable();
    }

    /// <summary>Describes each lease only when it is read. The followers that apply a request never read it.</summary>
    private sealed class LeaseList(IReadOnlyList<Terms> leases, long nowMs) : IReadOnlyList<KvLease>
    {
        public int Count => leases.Count;

        public KvLease this[int index] => Describe(leases[index], nowMs, []);

        public IEnumerator<KvLease> GetEnumerator() =>
            leases.Select(lease => Describe(lease, nowMs, [])).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    /// <summary>The keys that a lease has had. An entry keeps its key when it is written or deleted.</summary>
    private sealed class KeyList(IReadOnlyList<KvEntry> entries) : IReadOnlyList<KvKey>
    {
        public int Count => entries.Count;

        public KvKey this[int index] => entries[index].Key;

        public IEnumerator<KvKey> GetEnumerator() => entries.Select(entry => entry.Key).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed class Lease
    {
        private static readonly Comparer<KvEntry> _byKey =
            Comparer<KvEntry>.Create((first, second) => first.KeyBytes.SequenceCompareTo(second.KeyBytes));

        public long TtlMs { get; set; }

        public long DueMs { get; set; }

        /// <summary>The store's own entries, because a key of its own would be a second copy of the bytes.</summary>
        public ImmutableSortedSet<KvEntry>.Builder Keys { get; } = ImmutableSortedSet.CreateBuilder(_byKey);
    }
}
