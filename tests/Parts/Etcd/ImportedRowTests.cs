using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using Xunit;
using static RaftKv.Rigs.EtcdCalls;
using Pair = RaftKv.Etcd.Protocol.KeyValue;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Parts.Etcd;

/// <summary>Imports databases with one row at the end of its range, or beyond it.</summary>
public sealed class ImportedRowTests
{
    private const int Compacted = 3;

    private static readonly string _hash = "$2a$04$" + new string('a', 53);
    private static readonly KvLimits _limits = new() { MaxKeyBytes = 10, MaxValueBytes = 200 };

    private readonly SortedDictionary<string, List<BoltElement>> _buckets = new(StringComparer.Ordinal)
    {
        [Schema.Keys] = [],
    };

    public ImportedRowTests() => Add(Schema.Meta, Schema.FinishedCompaction, Schema.EncodeRevision(Compacted));

    [Fact]
    public void A_key_at_its_limits_is_imported()
    {
        AddKey("0123456789", valueBytes: 200, lease: 0);

        var store = Import();

        Assert.Equal(200, store.Read("0123456789")?.Length);
        Assert.Equal([Compacted, Compacted], [store.OldestRevision, store.Revision]);
    }

    [Theory]
    [InlineData("k", 201, 0, "has a value")]
    [InlineData("0123456789a", 0, 0, "has 11 bytes")]
    [InlineData("\0raftkv/", 0, 0, "reserves")]
    [InlineData("k", 0, 1, "does not exist")]
    public void A_wrong_key_is_refused_unless_it_was_deleted_before_the_compaction(
        string key, int valueBytes, long lease, string cause)
    {
        AddKey(key, valueBytes, lease);
        AssertRefused(cause);

        Add(Schema.Keys, Schema.EncodeRevision(Compacted, isDelete: true), new Pair { Key = Bytes(key) }.ToByteArray());
        Assert.Equal(0, Import().KeyCount);
    }

    [Theory]
    [InlineData(1, 3, 1)]
    [InlineData(0, 2, 1)]
    [InlineData(3, 2, 1)]
    [InlineData(1, 2, 0)]
    public void A_key_with_impossible_revisions_is_refused(long created, long modified, long version)
    {
        var row = new Pair { Key = Bytes("k"), CreateRevision = created, ModRevision = modified, Version = version };
        Add(Schema.Keys, Schema.EncodeRevision(2), row.ToByteArray());

        AssertRefused("malformed");
    }

    [Theory]
    [InlineData(1, 0, 0, 1000, 1000)]
    [InlineData(-1, 5, 0, 5000, 5000)]
    [InlineData(1, 5, 1, 5000, 1000)]
    [InlineData(1, 5, 9, 5000, 5000)]
    public void A_lease_keeps_its_id_and_its_times(long id, long ttl, long remaining, long ttlMs, long dueMs)
    {
        var row = new LeaseRow { Id = id, Ttl = ttl, RemainingTtl = remaining };
        Add(Schema.Leases, Schema.Encode(id), row.ToByteArray());

        Assert.Equal((id, ttlMs, dueMs), Import().State.Leases.All.Single());
    }

    [Theory]
    [InlineData(0, 0, 0, "id 0")]
    [InlineData(2, 1, 0, "malformed")]
    [InlineData(1, 1, 1, "malformed")]
    public void An_impossible_lease_is_refused(long key, long id, long excessSeconds, string cause)
    {
        var row = new LeaseRow { Id = id, Ttl = (long)KvLimits.LongestLease.TotalSeconds + excessSeconds };
        Add(Schema.Leases, Schema.Encode(key), row.ToByteArray());

        AssertRefused(cause);
    }

    [Theory]
    [InlineData(Schema.StorageVersion, "")]
    [InlineData(Schema.StorageVersion, "3.7.1")]
    [InlineData("term", "1")]
    public void A_known_version_and_other_notes_of_etcd_are_accepted(string key, string value)
    {
        Add(Schema.Meta, key, Encoding.ASCII.GetBytes(value));

        Assert.Equal(Compacted, Import().Revision);
    }

    [Theory]
    [InlineData(Schema.Meta, Schema.StorageVersion, "x", "version")]
    [InlineData(Schema.Meta, Schema.StorageVersion, "3.8.0", "version")]
    [InlineData("other", "key", "", "unlike etcd")]
    [InlineData(Schema.Keys, "short", "", "a revision is malformed")]
    [InlineData(Schema.Keys, "without separator", "", "a revision is malformed")]
    [InlineData(Schema.Auth, Schema.AuthEnabled, "2", "malformed")]
    [InlineData(Schema.Auth, Schema.AuthRevision, "2", "malformed")]
    public void A_row_that_etcd_does_not_write_is_refused(string bucket, string key, string value, string cause)
    {
        Add(bucket, key, Encoding.ASCII.GetBytes(value));

        AssertRefused(cause);
    }

    [Theory]
    [InlineData(Schema.Keys)]
    [InlineData(Schema.Meta)]
    public void A_database_without_a_main_bucket_is_refused(string bucket)
    {
        _buckets.Remove(bucket);

        AssertRefused("lacks");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_user_keeps_only_a_bcrypt_hash(bool isBcrypt)
    {
        AddUser("u", isBcrypt ? _hash : "other");

        var users = RestoredUsers.Of(Import());

        Assert.Equal(isBcrypt ? _hash : "", users.Users.Single().Password.Hash.ToStringUtf8());
        Assert.True(users is { Enabled: false, Revision: 1, Secret.IsEmpty: false });
    }

    [Theory]
    [InlineData('u', 1, 59, "bcrypt")]
    [InlineData('\n', 1, 60, "printable")]
    [InlineData('u', 200, 60, "the limit is")]
    public void A_wrong_user_is_refused(char letter, int nameLength, int hashLength, string cause)
    {
        AddUser(new string(letter, nameLength), _hash[..hashLength]);

        AssertRefused(cause);
    }

    [Fact]
    public void Two_permissions_for_one_key_become_one()
    {
        Permission[] both = [new() { PermType = Right.Read }, new() { PermType = Right.Write }];
        Add(Schema.Roles, "r", new RoleRow { Name = Bytes("r"), Permissions = { both } }.ToByteArray());

        Assert.Equal(Right.Readwrite, RestoredUsers.Of(Import()).Roles.Single().Permissions.Single().PermType);
    }

    private void AddKey(string key, int valueBytes, long lease)
    {
        var row = new Pair { Key = Bytes(key), CreateRevision = 2, ModRevision = 2, Version = 1, Lease = lease };
        row.Value = ByteString.CopyFrom(new byte[valueBytes]);
        Add(Schema.Keys, Schema.EncodeRevision(2), row.ToByteArray());
    }

    private void AddUser(string name, string password) =>
        Add(Schema.Users, name, new UserRow { Name = Bytes(name), Password = Bytes(password) }.ToByteArray());

    private void Add(string bucket, string key, byte[] value) => Add(bucket, Encoding.UTF8.GetBytes(key), value);

    private void Add(string bucket, byte[] key, byte[] value)
    {
        _buckets.TryAdd(bucket, []);
        _buckets[bucket].Add(new BoltElement(key, value));
    }

    private void AssertRefused(string cause) => Fails.With<InvalidDataException>(cause, () => Import());

    private KvStateMachine Import()
    {
        using var image = new SnapshotImage(BoltFileTests.Write(_buckets));
        return SnapshotImage.Reopen(image.Import(_limits, skipHashCheck: true));
    }
}
