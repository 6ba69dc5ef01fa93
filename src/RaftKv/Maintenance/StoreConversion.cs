using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Maintenance;

/// <summary>
/// Turns the backup of a store without shards into one with shards. Keys keep their values and revisions, and every
/// shard begins after the old revision. Sessions, users, alarms and the history end.
/// </summary>
internal sealed class StoreConversion : IDisposable
{
    private readonly KvOptions _options;
    private readonly KvStateMachine _source;
    private SnapshotId _snapshot;
    private Configuration _members = Configuration.Empty;
    private bool _hasUsers;
    private KvKey? _lockKey;

    private StoreConversion(KvOptions options)
    {
        _options = options;
        _source = new KvStateMachine(options);
    }

    /// <summary>The number of the clients' keys.</summary>
    public int Keys { get; private set; }

    /// <summary>For how long the owner of a lock may go on after the old store has stopped; 0 without locks.</summary>
    public TimeSpan LongestLock { get; private set; }

    /// <summary>Reads a backup into memory.</summary>
    /// <param name="disk">The directory of the backup.</param>
    /// <param name="name">Its file name.</param>
    /// <param name="options">Settings for its content.</param>
    /// <param name="dropsUsers">Whether the operator gives up the users.</param>
    /// <param name="ignoresLocks">Whether the operator will wait for <see cref="LongestLock"/>.</param>
    /// <exception cref="IOException">The file is damaged, or has what a store with shards cannot keep.</exception>
    public static async Task<StoreConversion> OpenAsync(
        IDisk disk, string name, KvOptions options, bool dropsUsers = false, bool ignoresLocks = false)
    {
        var conversion = new StoreConversion(options);
        try
        {
            await conversion.ReadAsync(disk, name);
            return conversion.WhyRefused(dropsUsers, ignoresLocks) is { } refusal
                ? throw new IOException($"{name} {refusal}")
                : conversion;
        }
        catch
        {
            conversion.Dispose();
            throw;
        }
    }

    /// <summary>Writes the new backup. Call it once: it moves the keys, so that a full store fits the heap.</summary>
    /// <param name="disk">The directory of the file.</param>
    /// <param name="name">The name of the file.</param>
    /// <param name="shards">The number of shards.</param>
    /// <param name="progress">Gets the bytes that are done, and their total.</param>
    /// <exception cref="IOException">The disk fails.</exception>
    public Task WriteAsync(IDisk disk, string name, int shards, Action<long, long>? progress = null)
    {
        Queue<KvEntry>[] entries = [.. Enumerable.Range(0, shards).Select(_ => new Queue<KvEntry>())];
        foreach (var entry in _source.State.Store.InKeyOrder().Where(entry => !entry.Key.IsInternal))
            entries[ShardMap.ShardOf(entry.Key, shards) - 1].Enqueue(entry);
        var totalBytes = _source.MemoryBytes;
        // A running Clerk must prefer the map to the old members, whose version is an index of the log.
        var mapVersion = _snapshot.Index.Value;
        return BackupWriter.WriteShardsAsync(disk, name, mapVersion, shards, async (shard, file) =>
        {
            var store = new KvStateMachine(_options);
            try
            {
                var target = new ShardLoader(_source, store.State, shard, shards);
                while (entries[shard - 1].TryDequeue(out var entry))
                {
                    target.Take(entry);
                    progress?.Invoke(totalBytes - _source.MemoryBytes, totalBytes);
                }

                await BackupWriter.WriteGroupAsync(disk, file, new GroupId(shard), _snapshot, _members, store);
            }
            finally
            {
                store.Close();
            }
        });
    }

    /// <inheritdoc/>
    public void Dispose() => _source.Close();

    private static KvLease LeaseOf(KvStateMachine store, long id) => store.State.Leases.Read(id, store.TimeMs)[0];

    private static bool IsKeyOfLock(KvEntry entry) => entry.Lease != 0
        && entry.KeyBytes.LastIndexOf((byte)'/') is >= 0 and var end
        && entry.HasKey(LockQueueKeys.KeyOf(new KvKey(entry.KeyBytes[..end]), entry.Lease));

    private async Task ReadAsync(IDisk disk, string name)
    {
        using var backup = await BackupFile.OpenAsync(disk, name);
        if (backup.Shards > 0)
            throw new IOException($"{name} has {backup.Shards} shards already, and their number cannot change.");
        var file = backup.Parts.Single().Snapshot;
        var old = await ClusterBackup.ReadAsync(file, _source);
        _snapshot = file.Id;
        // The old ids may be too large for a store with shards.
        var voters = old.Members.Where(member => member.VotesInNew)
            .Select((voter, index) => new Member(new NodeId(index + 1), voter.Address, MemberRole.Voter));
        _members = new Configuration(voters, founding: old.Founding);
        // This gives revisions to keys that were stored without history.
        _source.State.BeginHistory();
        foreach (var entry in _source.State.Store.InKeyOrder())
            Note(entry);
    }

    private void Note(KvEntry entry)
    {
        if (entry.Key.IsInternal)
        {
            _hasUsers = true;
            return;
        }

        Keys++;
        if (IsKeyOfLock(entry) && LeaseOf(_source, entry.Lease).Ttl is var time && time > LongestLock)
            (_lockKey, LongestLock) = (entry.Key, time);
    }

    private string? WhyRefused(bool dropsUsers, bool ignoresLocks)
    {
        if (_source.State.Class.IsUsed)
            return "has a replicated class, and a class cannot be divided into shards.";
        if (_hasUsers && !dropsUsers)
            return "has users or roles, but a store with shards lets every client do everything. To go on without "
                + "them, add --drop-users.";
        return _lockKey is { } key && !ignoresLocks
            ? $"has a lock that is held, with the key {key.Quoted()}. The new store would give it to a second owner. "
                + "Stop all clients, wait until their locks have ended, and make a new backup. Or add --force."
            : null;
    }

    /// <summary>Moves keys into one shard. Each of their leases becomes a lease of that shard.</summary>
    private sealed class ShardLoader(KvStateMachine source, KvState target, int shard, int shards)
    {
        private readonly KvRevisionLoader _loader = new(target, source.Revision + 1);
        private readonly Dictionary<long, long> _leases = new() { [0] = 0 };

        public void Take(KvEntry entry)
        {
            var item = source.State.Complete(entry.LiveItem);
            if (!_leases.TryGetValue(item.Lease, out var lease))
                _leases[item.Lease] = lease = AddLease(LeaseOf(source, item.Lease));
            _loader.Add(item with { Lease = lease });
            source.State.Set(item.Key, item: null, lastRecord: 0);
        }

        /// <summary>
        /// No old id stays, because its owner would renew the keys of one shard only, and never notice. The lowest bit
        /// does stay: it says whether an entry of the cache slides.
        /// </summary>
        private long AddLease(KvLease old)
        {
            var id = old.Id;
            for (var attempt = 1UL; source.State.Leases.Contains(id) || target.Leases.Contains(id); attempt++)
                id = ShardLeases.IdIn(shard, shards, HashMixer.Mix((ulong)old.Id, attempt), long.IsOddInteger(old.Id));
            // A shard's time begins at 0, and no lease of a snapshot may end then.
            _loader.AddLease(id, (long)old.Ttl.TotalMilliseconds, Math.Max(1, (long)old.Remaining.TotalMilliseconds));
            return id;
        }
    }
}
