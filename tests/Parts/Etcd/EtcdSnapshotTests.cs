using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

using Row = (string Bucket, byte[] Key, byte[] Value);

namespace RaftKv.Parts.Etcd;

/// <summary>Databases that other versions of etcd write, and those that RaftKv must refuse.</summary>
public sealed class EtcdSnapshotTests
{
    private const int PageBytes = 512;

    private static readonly Dictionary<string, Row[]> _refused = new()
    {
        ["reserves such keys"] = [Put(2, "\0raftkv/a")],
        [@"the key '\x00raftkv/b'"] = [Put(2, "\0raftkv/b"), Delete(3, "\0raftkv/b")],
        ["lease ff, which does not exist"] = [Put(2, "a", lease: 255)],
        ["a value of 10485761 bytes"] = [Put(2, "a", new string('v', (10 << 20) + 1))],
        ["storage version '3.9.0'"] = [Meta(Schema.StorageVersion, "3.9.0"u8.ToArray())],
        ["the bucket 'other'"] = [("other", [1], [])],
        ["a cost of 4 to 16"] = [User("root", $"$2a$17${new string('a', 53)}")],
        ["not printable"] = [User("a\nb", "")],
        ["a revision is malformed"] = [(Schema.Keys, [1, 2, 3], [])],
        ["a value in the bucket 'key'"] = [(Schema.Keys, Schema.EncodeRevision(2), [0xFF])],
    };

    public static TheoryData<string> Refusals => [.. _refused.Keys];

    [Theory]
    [MemberData(nameof(Refusals))]
    public void What_RaftKv_cannot_hold_is_refused_with_its_cause(string cause) =>
        Assert.Contains(cause, RefusalOf(Database(_refused[cause])), StringComparison.Ordinal);

    [Fact]
    public void A_store_over_the_quota_is_refused()
    {
        using var image = new SnapshotImage(Database([Put(2, "a", new string('v', 2 << 20))]));
        Assert.Contains("3 MiB of memory, and MaxStoreMegabytes allows 1", Assert.Throws<InvalidDataException>(
            () => image.Import(new KvLimits { MaxStoreBytes = 1 << 20 }, skipHashCheck: false)).Message);
    }

    [Fact]
    public void A_damaged_file_is_refused()
    {
        var file = Database([.. Enumerable.Range(2, 40).Select(revision => Put(revision, "a"))]);
        Assert.Contains("--skip-hash-check", RefusalOf(file[..^32]));
        Assert.Contains("but needs", RefusalOf(file[..^(32 + PageBytes)], skipHashCheck: true));
        var branch = Enumerable.Range(2, 20).First(page => file[(page * PageBytes) + 8] == 1);
        BinaryPrimitives.WriteInt64LittleEndian(file.AsSpan((branch * PageBytes) + 24), branch);
        Assert.Contains("SHA-256", RefusalOf(file));
        Assert.Contains($"page {branch} is used twice", RefusalOf(file, skipHashCheck: true));
    }

    [Theory]
    [InlineData(512)]
    [InlineData(16384)]
    [InlineData(65536)]
    public void The_newer_valid_meta_page_counts_at_any_page_size(int pageBytes)
    {
        var file = Database([Put(2, "a"), Meta(Schema.StorageVersion, "3.6.0"u8.ToArray())], pageBytes);
        var good = BoltMeta.Read(file)!.Value;
        (good with { Root = 1 }).Encode().CopyTo(file, 0);
        Assert.Equal(2, Restore(file, skipHashCheck: true).Revision);
        (good with { Root = 1, Transaction = 2 }).Encode().CopyTo(file, 0);
        Assert.Contains("refers to page 1", RefusalOf(file, skipHashCheck: true));
        Array.Clear(file, 0, pageBytes);
        Assert.Equal(2, Restore(file, skipHashCheck: true).Revision);
    }

    [Fact]
    public void An_unfinished_compaction_counts_and_keeps_the_events_of_its_revision()
    {
        var store = Restore(Database(
        [
            Put(2, "\0gone"), Put(3, "kept", lease: 9), Delete(4, "\0gone"), Delete(5, "unknown"), Put(6, "kept"),
            Meta(Schema.FinishedCompaction, Schema.EncodeRevision(2)),
            Meta(Schema.ScheduledCompaction, Schema.EncodeRevision(5)),
        ]));
        Assert.Equal((6, 5, 1, 0), (store.Revision, store.OldestRevision, store.KeyCount, store.LeaseCount));
        Assert.Equal(
            [("unknown", true, null), ("kept", false, 9L)],
            store.ReadEvents(new KvScan(), 5).Events!.Changes
                .Select(change => ($"{change.Key}", change.IsDelete, change.Previous?.Lease)));
    }

    [Fact]
    public void The_row_of_a_bump_moves_the_revision_and_is_no_key()
    {
        var store = Restore(Database([Put(2, "a"), (Schema.Keys, Schema.EncodeRevision(1_000_002), [])]));
        Assert.Equal((1_000_002, 1), (store.Revision, store.KeyCount));
    }

    [Fact]
    public void A_file_of_RaftKv_has_its_mark()
    {
        Assert.True(BoltMeta.HasOwnMark(Database([Put(2, "a")])));
        Assert.False(BoltMeta.HasOwnMark(new byte[BoltMeta.SmallestPageBytes]));
    }

    [Fact]
    public void A_lease_has_its_remaining_time_if_etcd_has_stored_one() => Assert.Equal(
        [(1, 60_000, 60_000), (2, 60_000, 5_000)],
        Restore(Database([Lease(1, 60), Lease(2, 60, remaining: 5)])).State.Leases.All);

    [Fact]
    public void Knowing_the_file_hash_gives_no_token_for_a_user_without_a_password()
    {
        var store = Restore(Database([User("app", "no hash"), User("root", "")]));
        var users = StoredUsers.Parse(store.Read(UserRules.Key)!.Value.Span)!;
        users.Users.Add(new User { Name = "machine" });
        var until = DateTimeOffset.UnixEpoch;
        foreach (var user in users.Users)
            Assert.Null(Tokens.Find(users, _ => user, Tokens.Create(users, user, until), now: null));
    }

    [Fact]
    public void No_branch_has_a_single_child_and_few_pages_are_wasted()
    {
        for (var rows = 1; rows < 700; rows++)
        {
            var (bytes, nodes) = (rows % 3 == 0 ? 270 : 10, new List<byte[]>());
            var writer = new BoltWriter(PageBytes, nodes.Add);
            for (var row = 0; row < rows; row++)
                writer.Add(Schema.EncodeRevision(row), new byte[bytes]);
            writer.EndBucket("key"u8.ToArray());
            Assert.DoesNotContain(nodes, node => BoltNode.Read(node) is [{ Child: not null }]);
            Assert.InRange(nodes.Sum(node => node.Length), 1, (4 * PageBytes) + (rows * (33 + bytes) * 1.3));
        }
    }

    [Fact]
    public void Appends_and_keys_from_before_the_history_survive()
    {
        var store = new KvStateMachine(new KvOptions());
        var index = 0UL;
        var client = Apply(KvRequest.OpenSession, default).Session!.Client;
        foreach (var request in (KvRequest[])[
            KvRequest.Put("old", "1"u8.ToArray()), KvRequest.Put("log", "a"u8.ToArray()), KvRequest.BeginHistory,
            KvRequest.Append("log", "b"u8.ToArray()), KvRequest.Append("log", "c"u8.ToArray())])
            Apply(request, client);

        var moved = Restore(SnapshotImage.Export(store, BoltMeta.SmallestPageBytes));

        for (var revision = store.OldestRevision; revision <= store.Revision; revision++)
            Assert.Equal(List(store, revision), List(moved, revision));

        KvResult Apply(KvRequest request, ClientId client) => store.Apply(
            new((long)++index), KvCommandCodec.Encode(new KvCommand(request, client, new(index), new(index))));

        static IEnumerable<string> List(KvStateMachine store, long revision) =>
            store.Query(KvRequest.Scan(new KvScan { Revision = revision })).Page!.Items
                .Select(item => $"{RaftKv.Etcd.Services.RangeConversion.ToKeyValue(item)}");
    }

    private static KvStateMachine Restore(byte[] file, bool skipHashCheck = false)
    {
        using var image = new SnapshotImage(file);
        return image.Restore(skipHashCheck);
    }

    private static string RefusalOf(byte[] file, bool skipHashCheck = false) =>
        Assert.Throws<InvalidDataException>(() => Restore(file, skipHashCheck)).Message;

    private static byte[] Database(Row[] rows, int pageBytes = PageBytes)
    {
        var pages = new List<byte>();
        var writer = new BoltWriter(pageBytes, pages.AddRange);
        foreach (var bucket in rows.Select(row => row.Bucket).Union(Schema.Buckets).Order(StringComparer.Ordinal))
        {
            foreach (var (_, key, value) in rows.Where(row => row.Bucket == bucket))
                writer.Add(key, value);
            writer.EndBucket(Encoding.UTF8.GetBytes(bucket));
        }

        var meta = writer.End();
        byte[] database = [.. meta.Encode(), .. (meta with { Transaction = 1 }).Encode(), .. pages];
        return [.. database, .. SHA256.HashData(database)];
    }

    private static Row Put(long revision, string key, string value = "", long lease = 0) => (
        Schema.Keys, Schema.EncodeRevision(revision), new RaftKv.Etcd.Protocol.KeyValue
        {
            Key = Bytes(key),
            Value = Bytes(value),
            CreateRevision = 2,
            ModRevision = revision,
            Version = 1,
            Lease = lease,
        }.ToByteArray());

    private static Row Delete(long revision, string key) => (
        Schema.Keys, Schema.EncodeRevision(revision, isDelete: true),
        new RaftKv.Etcd.Protocol.KeyValue { Key = Bytes(key) }.ToByteArray());

    private static Row Lease(long id, long ttl, long remaining = 0) =>
        (Schema.Leases, Schema.Encode(id), new LeaseRow { Id = id, Ttl = ttl, RemainingTtl = remaining }.ToByteArray());

    private static Row User(string name, string hash) =>
        (Schema.Users, [.. Bytes(name)], new UserRow { Name = Bytes(name), Password = Bytes(hash) }.ToByteArray());

    private static Row Meta(string key, byte[] value) => (Schema.Meta, [.. Bytes(key)], value);
}
