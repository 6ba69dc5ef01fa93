using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Etcd.Snapshots;

/// <summary>
/// Reads a snapshot of etcd, or the file <c>db</c> of one of its members, into a store. The same file always gives the
/// same store, because each member of the new cluster reads it for itself.
/// </summary>
internal sealed class SnapshotImport
{
    /// <summary>A database is a multiple of this. That tells whether a hash follows it.</summary>
    private const int SectorBytes = 512;
    private const int HashedBytes = 1 << 20;

    private static readonly Version _newestStorage = new(3, 7);

    private readonly BoltReader _file;
    private readonly KvLimits _limits;
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _buckets = [];

    // Why RaftKv cannot hold the last version of a key, as long as a later one may still make it unreadable.
    private readonly SortedDictionary<KvKey, string> _problems = [];

    private SnapshotImport(BoltReader file, KvLimits limits) => (_file, _limits) = (file, limits);

    /// <summary>Reads a whole file.</summary>
    /// <param name="file">The file.</param>
    /// <param name="store">An empty store. After a failure, it must not be used.</param>
    /// <param name="limits">The limits of the store.</param>
    /// <param name="skipHashCheck">Whether to accept a file whose hash is absent or wrong.</param>
    /// <returns>The hash of the database.</returns>
    /// <exception cref="InvalidDataException">The file is damaged or unknown, or RaftKv cannot hold it.</exception>
    public static async Task<byte[]> ReadAsync(
        IDiskFile file, KvStateMachine store, KvLimits limits, bool skipHashCheck = false)
    {
        var hasHash = file.Length % SectorBytes == SHA256.HashSizeInBytes;
        if (!hasHash && !skipHashCheck)
            throw new InvalidDataException(
                "it does not end with a hash, so it may be cut off. If it is the file 'db' of a stopped member, add "
                + "--skip-hash-check");
        var length = file.Length - (hasHash ? SHA256.HashSizeInBytes : 0);
        var (hash, stored) = (await HashAsync(file, length), new byte[SHA256.HashSizeInBytes]);
        await file.ReadAsync(length, stored);
        if (!skipHashCheck && !hash.AsSpan().SequenceEqual(stored))
            throw BoltReader.Damaged("its SHA-256 is not that of its content");
        var reader = await BoltReader.OpenAsync(file, length);
        await new SnapshotImport(reader, limits.ForEtcd(hasEtcdRules: true)).LoadAsync(store, hash);
        return hash;
    }

    private static async Task<byte[]> HashAsync(IDiskFile file, long length)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var bytes = new byte[Math.Min(length, HashedBytes)];
        for (long at = 0; at < length; at += bytes.Length)
        {
            var part = bytes.AsMemory(0, (int)Math.Min(length - at, bytes.Length));
            hash.AppendData(bytes, 0, await file.ReadAsync(at, part));
        }

        return hash.GetHashAndReset();
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static string Quoted(ReadOnlyMemory<byte> bytes) => new KvKey(bytes.Span).Quoted();

    private IAsyncEnumerable<BoltElement> RowsOf(string bucket) =>
        _buckets.TryGetValue(bucket, out var found) ? _file.ReadAsync(found) : AsyncEnumerable.Empty<BoltElement>();

    private async Task LoadAsync(KvStateMachine store, byte[] hash)
    {
        await FindBucketsAsync();
        var compacted = await ReadMetaAsync();
        var loader = new KvRevisionLoader(store.State, compacted);
        await LoadLeasesAsync(loader);
        var users = await ReadUsersAsync(hash);
        await foreach (var row in RowsOf(Schema.Keys))
            LoadKey(row, loader, compacted);
        RequireNoProblem();
        loader.Complete();
        if (users is not null)
            loader.AddUnchanged(UserRules.Key, users);
        if (_limits.MaxStoreBytes > 0 && store.MemoryBytes > _limits.MaxStoreBytes)
            throw new InvalidDataException(
                $"its keys take {(store.MemoryBytes >> 20) + 1} MiB of memory, and MaxStoreMegabytes allows "
                + $"{_limits.MaxStoreBytes >> 20}");
    }

    private async Task FindBucketsAsync()
    {
        await foreach (var bucket in _file.ReadBucketsAsync())
        {
            if (!Schema.Buckets.Contains(Text(bucket.Key)))
                throw new InvalidDataException($"it has the bucket {Quoted(bucket.Key)}, unlike etcd 3.0 to 3.7");
            _buckets.Add(Text(bucket.Key), bucket.Value);
        }

        if (!_buckets.ContainsKey(Schema.Keys) || !_buckets.ContainsKey(Schema.Meta))
            throw new InvalidDataException($"it lacks etcd's buckets '{Schema.Keys}' and '{Schema.Meta}'");
    }

    /// <returns>The compacted revision. An unfinished compaction counts, because etcd would finish it.</returns>
    private async Task<long> ReadMetaAsync()
    {
        long compacted = 1;
        await foreach (var (key, value) in RowsOf(Schema.Meta))
        {
            if (Text(key) is Schema.FinishedCompaction or Schema.ScheduledCompaction)
                compacted = Math.Max(compacted, Schema.DecodeRevision(value.Span).Revision);
            else if (Text(key) == Schema.StorageVersion && !value.IsEmpty
                && !(Version.TryParse(Text(value), out var version)
                    && new Version(version.Major, version.Minor) <= _newestStorage))
                throw new InvalidDataException(
                    $"it has the storage version {Quoted(value)}, and this release reads up to {_newestStorage}");
        }

        return compacted;
    }

    private async Task LoadLeasesAsync(KvRevisionLoader loader)
    {
        await foreach (var (key, value) in RowsOf(Schema.Leases))
        {
            var lease = Schema.Parse(LeaseRow.Parser, value, Schema.Leases);
            if (!key.Span.SequenceEqual(Schema.Encode(lease.Id)) || lease.Ttl > KvLimits.LongestLease.TotalSeconds)
                throw BoltReader.Damaged($"the lease {lease.Id:x} is malformed");
            if (lease.Id == 0)
                throw BoltReader.Damaged("a lease has the id 0");
            var seconds = Math.Max(lease.Ttl, 1);
            var remaining = lease.RemainingTtl > 0 ? Math.Min(lease.RemainingTtl, seconds) : seconds;
            loader.AddLease(lease.Id, 1000 * seconds, 1000 * remaining);
        }
    }

    /// <returns>The value for <see cref="UserRules.Key"/>; <see langword="null"/> if there never were users.</returns>
    private async Task<byte[]?> ReadUsersAsync(byte[] hash)
    {
        var users = new UserStore { Revision = 1 };
        await foreach (var (key, value) in RowsOf(Schema.Auth))
        {
            if (Text(key) == Schema.AuthEnabled)
                users.Enabled = value.Span is [0 or 1] ? value.Span[0] == 1 : throw Malformed(key);
            else if (Text(key) == Schema.AuthRevision)
                users.Revision = value.Length == sizeof(long) && value.Span[0] == 0
                    ? Math.Max(1, BinaryPrimitives.ReadUInt64BigEndian(value.Span))
                    : throw Malformed(key);
        }

        await foreach (var row in RowsOf(Schema.Users))
            users.Users.Add(UserRows.ToUser(row));
        await foreach (var row in RowsOf(Schema.Roles))
            users.Roles.Add(UserRows.ToRole(row));
        if (users is { Enabled: false, Revision: 1, Users: [], Roles: [] })
            return null;
        // Others may know the file's hash. They still cannot sign a token, whose key contains the password's hash.
        users.Secret = ByteString.CopyFrom(hash);
        return users.CalculateSize() <= _limits.MaxValueBytes
            ? users.ToByteArray()
            : throw new InvalidDataException(
                $"its users and roles have {users.CalculateSize()} bytes; the limit is {_limits.MaxValueBytes}");

        static InvalidDataException Malformed(ReadOnlyMemory<byte> key) =>
            BoltReader.Damaged($"{Quoted(key)} is malformed");
    }

    private void LoadKey(BoltElement row, KvRevisionLoader loader, long compacted)
    {
        var (revision, isDelete) = Schema.DecodeRevision(row.Key.Span);
        var pair = Schema.Parse(Protocol.KeyValue.Parser, row.Value, Schema.Keys);
        loader.Reach(revision);
        // A row without a key only moves the revision, as after a restore with a bump.
        if (pair.Key.IsEmpty)
            return;
        if (!isDelete && (pair.ModRevision != revision || pair.CreateRevision < 1 || pair.CreateRevision > revision
            || pair.Version is < 1 or > Schema.HighestRevision))
            throw BoltReader.Damaged($"the key {Quoted(pair.Key.Memory)} at revision {revision} is malformed");
        var key = new KvKey(pair.Key.Span);
        if (revision > compacted)
            RequireNoProblem();
        _problems.Remove(key);
        if (!isDelete && ProblemOf(pair) is { } problem)
            _problems.Add(key, problem);
        else if (isDelete && !key.IsInternal)
            loader.Add(new KvItem(key, default) { ModRevision = revision });
        else if (!isDelete)
            loader.Add(new KvItem(key, pair.Value.Memory)
            {
                CreateRevision = pair.CreateRevision,
                ModRevision = revision,
                Version = pair.Version,
                Lease = pair.Lease,
            });
    }

    private string? ProblemOf(Protocol.KeyValue pair) =>
        pair.Key.Span.StartsWith(KvKey.InternalPrefix) ? @"begins with '\0raftkv/', and RaftKv reserves such keys"
        : pair.Key.Length > _limits.MaxKeyBytes ? $"has {pair.Key.Length} bytes; the limit is {_limits.MaxKeyBytes}"
        : pair.Value.Length > _limits.MaxValueBytes
            ? $"has a value of {pair.Value.Length} bytes; the limit is {_limits.MaxValueBytes}"
        : null;

    private void RequireNoProblem()
    {
        if (_problems.Count > 0 && _problems.First() is var (key, problem))
            throw new InvalidDataException(
                $"the key {key.Quoted()} {problem}. Delete it in etcd, compact, and save another snapshot");
    }
}
