using System.Collections.Immutable;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// The state of the model after a restore. Its keys are those of the judged order at the backup's revision. That order
/// leaves open when leases, users and the compaction have changed, so these come from the log up to the backup.
/// </summary>
internal static class RestoredModel
{
    /// <param name="judged">The end of the history in which the backup was made.</param>
    /// <param name="replayed">The log up to the backup's last entry.</param>
    /// <param name="given">How far the revision moves ahead; null: as far as a leader without a date moves it.</param>
    /// <param name="endOf">Gives the earliest end of a lease with a remaining time.</param>
    public static Instant Of(Instant judged, ReplayedLog replayed, long? given, Func<TimeSpan, long> endOf)
    {
        var log = replayed.Store;
        // The judged order has a raise that is still due already.
        var bump = given ?? (log.AwaitsRevision ? 0 : 1_000_000_000_000);
        var keys = judged.Since(LastCommonRevision(judged.Keys, replayed)).Last().Keys;
        while (keys.Revision < log.Revision)
            keys = WithNextRevision(keys, replayed);
        // The first revision that can be read has no changes, so it needs one before it.
        keys = bump > 0
            ? keys.Bump(bump - 1).Skip().Compact(keys.Revision + bump)
            : log.AwaitsRevision ? keys
            : keys.Compact(log.OldestRevision > 1 ? log.OldestRevision : KeySpace.Empty.Compacted);
        var leases = log.Query(KvRequest.ReadLeases()).Leases ?? [];
        var ttls = leases.ToImmutableSortedDictionary(lease => lease.Id, lease => (long)lease.Ttl.TotalSeconds);
        return new Instant(new EtcdState(keys with { Leases = ttls }, AccountsOf(log)), Before: null)
        {
            LeaseEnds = leases.ToImmutableDictionary(lease => lease.Id, lease => endOf(lease.Remaining)),
        };
    }

    /// <summary>The users and roles of a store.</summary>
    public static Accounts AccountsOf(KvStateMachine store) =>
        AccountsOf(StoredUsers.Parse(store.Read(UserRules.Key).GetValueOrDefault().Span)!);

    /// <summary>The log of a deposed leader may end with other changes than the clients have seen.</summary>
    private static long LastCommonRevision(KeySpace judged, ReplayedLog log)
    {
        var last = Math.Min(log.Store.Revision, judged.Revision);
        for (var revision = judged.FirstRevision + 1; revision <= last; revision++)
        {
            var seen = judged.EventsAt(revision).Select(change => (change.Kv.Key, change.Kv.Value, change.Kv.Version));
            var logged = log.ChangesAt(revision).Select(
                item => (ByteString.CopyFrom(item.Key.Span), ByteString.CopyFrom(item.Value.Span), item.Version));
            if (!seen.ToHashSet().SetEquals(logged))
                return revision - 1;
        }

        return last;
    }

    /// <summary>A recovery also keeps the entries that no client has seen, because they were not committed.</summary>
    private static KeySpace WithNextRevision(KeySpace keys, ReplayedLog log)
    {
        var changes = log.ChangesAt(keys.Revision + 1);
        foreach (var item in changes)
        {
            var key = ByteString.CopyFrom(item.Key.Span);
            keys = item.Version == 0
                ? keys.Delete(key, ByteString.Empty)
                : keys.Put(key, ByteString.CopyFrom(item.Value.Span), item.Lease);
        }

        return changes.Count == 0 ? keys.Skip() : keys.Commit();
    }

    public static Accounts AccountsOf(UserStore stored) => new()
    {
        IsEnabled = stored.Enabled,
        Revision = Math.Max(stored.Revision, 1),
        Users = stored.Users.ToImmutableSortedDictionary(user => user.Name, UserOf, StringComparer.Ordinal),
        Roles = stored.Roles.ToImmutableSortedDictionary(role => role.Name, PermissionsOf, StringComparer.Ordinal),
    };

    private static ImmutableList<Permission> PermissionsOf(Role role) =>
        [.. role.Permissions.OrderBy(permission => permission.Key, KeySpace.ByteOrder)];

    /// <summary>A simulated member's hash is a salt, a space, and the password.</summary>
    private static Accounts.User UserOf(User user) => new(
        TakesPassword: user.Password is not null,
        Password: user.Password is { Hash: { IsEmpty: false } hash } ? hash.ToStringUtf8().Split(' ')[^1] : null,
        TokensFrom: 1,
        Roles: user.Roles.ToImmutableSortedSet(StringComparer.Ordinal));
}
