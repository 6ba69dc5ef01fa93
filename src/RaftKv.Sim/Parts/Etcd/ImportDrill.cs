using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Sim.Etcd;
using static RaftKv.Sim.Parts.EtcdLab;
using Pair = RaftKv.Etcd.Protocol.KeyValue;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Imports databases that only etcd writes. Each has one row at the end of its range or beyond it. The import must keep
/// the row's meaning, or name what is wrong with it.
/// </summary>
internal sealed class ImportDrill(Rig rig)
{
    private const int Compacted = 3;

    private readonly SortedDictionary<string, List<BoltElement>> _buckets = new(StringComparer.Ordinal);
    private readonly KvLimits _limits = new() { MaxKeyBytes = 10, MaxValueBytes = 200, MaxStoreBytes = 500 };

    public Task RunAsync()
    {
        Action[] kinds = [ImportKey, ImportKey, ImportLease, ImportMeta, ImportUsers];
        for (var files = 0; files < 30; files++)
        {
            _buckets.Clear();
            _buckets[Schema.Keys] = [];
            Add(
                Schema.Meta,
                rig.Any(Schema.FinishedCompaction, Schema.ScheduledCompaction),
                Schema.EncodeRevision(Compacted));
            kinds[files % kinds.Length]();
        }

        return Task.CompletedTask;
    }

    private void ImportKey()
    {
        var revision = Compacted - rig.Below(2);
        var pair = new Pair
        {
            Key = Bytes("0123456789"),
            CreateRevision = rig.Any(1, revision),
            ModRevision = revision,
            Version = 1,
        };
        var (row, cause) = rig.Any<(Pair, string?)>(
            (new(pair) { Value = Bytes(new string('v', _limits.MaxValueBytes)) }, null),
            (new(pair) { Value = Bytes(new string('v', _limits.MaxValueBytes + 1)) }, "has a value"),
            (new(pair) { Key = Bytes("0123456789a") }, "has 11 bytes"),
            (new(pair) { Key = Bytes("\0raftkv/") }, "reserves"),
            (new(pair) { Lease = 1 }, "does not exist"), (new(pair) { ModRevision = revision + 1 }, "malformed"),
            (new(pair) { CreateRevision = rig.Any(0, revision + 1) }, "malformed"),
            (new(pair) { Version = 0 }, "malformed"));
        Add(Schema.Keys, Schema.EncodeRevision(revision), row.ToByteArray());
        var isDeleted = rig.OneIn(2);
        if (isDeleted)
            Add(
                Schema.Keys,
                Schema.EncodeRevision(revision + 1, isDelete: true),
                new Pair { Key = row.Key }.ToByteArray());

        // No client can read what was deleted before the compaction, and an old version needs no lease.
        var isForgotten = isDeleted && cause != "malformed" && (revision < Compacted || row.Lease != 0);
        if (Import(isForgotten ? null : cause) is not { } store)
            return;
        rig.Same("the numbers of keys and leases", [store.KeyCount, store.LeaseCount], [isDeleted ? 0 : 1, 0]);
        rig.Same(
            "the revisions", [store.OldestRevision, store.Revision], [Compacted, isDeleted ? revision + 1 : Compacted]);
    }

    private void ImportLease()
    {
        var longest = (long)KvLimits.LongestLease.TotalSeconds;
        var row = new LeaseRow
        {
            Id = rig.Any(-1, 0, 1, 1),
            Ttl = rig.Any(0, 5, 5, longest, longest + 1),
            RemainingTtl = rig.Any(0, 1, 9),
        };
        var isMisplaced = rig.OneIn(8);
        Add(Schema.Leases, Schema.Encode(isMisplaced ? 2 : row.Id), row.ToByteArray());
        if (Import(isMisplaced || row.Ttl > longest ? "malformed" : row.Id == 0 ? "id 0" : null) is not { } store)
            return;
        var ttlMs = Math.Max(1, row.Ttl) * 1000;
        var dueMs = row.RemainingTtl == 0 ? ttlMs : Math.Min(ttlMs, row.RemainingTtl * 1000);
        rig.Equal("an imported lease", store.State.Leases.All.Single(), (row.Id, ttlMs, dueMs));
    }

    private void ImportMeta()
    {
        var revision = Schema.EncodeRevision(9);
        var wrong = rig.Any(revision[..^1], [.. revision, 0], new byte[revision.Length], Schema.EncodeRevision(-1));
        var (change, cause) = rig.Any<(Action, string?)>(
            (() => Add(Schema.Meta, Schema.StorageVersion, Encoding.ASCII.GetBytes(rig.Any("", "3.7.1"))), null),
            (() => Add(Schema.Meta, Schema.StorageVersion, Encoding.ASCII.GetBytes(rig.Any("x", "3.8.0"))), "version"),
            (() => Add(Schema.Meta, "term", [1]), null), (() => Add("other", "key", []), "unlike etcd"),
            (() => _buckets.Remove(rig.Any(Schema.Keys, Schema.Meta)), "lacks"),
            (() => Add(Schema.Keys, wrong, []), "a revision is malformed"), (AddLeases, "MaxStoreMegabytes"),
            (() => Add(Schema.Auth, rig.Any(Schema.AuthEnabled, Schema.AuthRevision), [2]), "malformed"),
            (() => Add(Schema.Auth, Schema.AuthRevision, rig.Any([0], Schema.Encode(-1))), "malformed"));
        change();
        Import(cause);

        void AddLeases()
        {
            for (var id = 1; id <= 3; id++)
                Add(Schema.Leases, Schema.Encode(id), new LeaseRow { Id = id }.ToByteArray());
        }
    }

    private void ImportUsers()
    {
        var hash = "$2a$04$" + new string('a', 53);
        var (name, password, cause) = rig.Any<(string, string, string?)>(
            ("u", hash, null), ("u", "other", null), ("u", hash[..^1], "bcrypt"), ("\n", hash, "printable"),
            (new string('u', _limits.MaxValueBytes), hash, "the limit is"));
        Right[] rights = [rig.Any(Right.Read, Right.Write), Right.Write];
        var role = new RoleRow
        {
            Name = Bytes("r"),
            Permissions = { rights.Select(right => new Permission { PermType = right }) },
        };
        Add(Schema.Roles, "r", role.ToByteArray());
        Add(Schema.Users, name, new UserRow { Name = Bytes(name), Password = Bytes(password) }.ToByteArray());
        if (Import(cause) is not { } store)
            return;
        var users = RestoredUsers.Of(store);
        rig.Equal(
            "the hash of a password", users.Users.Single().Password.Hash.ToStringUtf8(), password == hash ? hash : "");
        var merged = rights[0] == rights[1] ? rights[0] : Right.Readwrite;
        rig.Equal("two permissions for one key", users.Roles.Single().Permissions.Single().PermType, merged);
        rig.Require(users is { Enabled: false, Revision: 1, Secret.IsEmpty: false }, "the users have another state");
    }

    private void Add(string bucket, string key, byte[] value) => Add(bucket, Encoding.UTF8.GetBytes(key), value);

    private void Add(string bucket, byte[] key, byte[] value)
    {
        _buckets.TryAdd(bucket, []);
        _buckets[bucket].Add(new BoltElement(key, value));
    }

    /// <summary>Returns the store, or requires a refusal with a cause.</summary>
    private KvStateMachine? Import(string? cause)
    {
        var file = BoltDrill.Write(_buckets.Select(bucket => (Encoding.ASCII.GetBytes(bucket.Key), bucket.Value)));
        using var image = new SnapshotImage(file);
        if (cause is null)
            return SnapshotImage.Reopen(image.Import(_limits, skipHashCheck: true));
        var refusal = Rig.FailureOf(() => image.Import(_limits, skipHashCheck: true)) as InvalidDataException;
        rig.Says("the refusal of a database", refusal?.Message, cause);
        return null;
    }
}
