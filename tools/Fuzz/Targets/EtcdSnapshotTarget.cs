using System.Buffers.Binary;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.Fuzz.Mutation;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Fuzz.Targets;

/// <summary>A snapshot of etcd. Its hash is not checked, so that the damage reaches the pages.</summary>
internal sealed class EtcdSnapshotTarget() : Target("etcd-snapshot")
{
    private const int PageBytes = BoltMeta.SmallestPageBytes;

    public override IReadOnlyList<byte[]> Samples { get; } = [Sample(keys: 3), Sample(keys: 120)];

    public override int InputsPerSeed => 2_000;

    /// <summary>Makes the snapshot of a store.</summary>
    public static byte[] Export(KvStateMachine store, int pageBytes = PageBytes) =>
        SnapshotImage.Export(store, pageBytes);

    public override long AllocationLimit(int inputBytes) => 65_536 + (64L * inputBytes);

    /// <summary>Both meta pages get the same content, so that neither hides the damage of the other.</summary>
    public override void Repair(byte[] input)
    {
        if (input.Length < 2 * PageBytes)
            return;
        BoltMeta.Seal(input);
        input.AsSpan(0, BoltMeta.Bytes).CopyTo(input.AsSpan(PageBytes));
    }

    /// <summary>Most changes stay in place, because one that moves the later pages ends the read at once.</summary>
    public override byte[] Mutate(byte[] input, byte[] other, Random random, ByteMutator bytes, ProtobufMutator fields)
    {
        var pages = input.Length / PageBytes;
        if (pages == 0 || random.Next(16) == 0)
            return bytes.Mutate(input, other);
        var changed = input.ToArray();
        var page = changed.AsSpan(random.Next(pages) * PageBytes, PageBytes);
        var used = Math.Max(page.TrimEnd((byte)0).Length, BoltNode.HeaderBytes);
        if (random.Next(2) == 0)
        {
            page[random.Next(used)] = (byte)(random.Next(2) == 0 ? random.Next(3) : random.Next(256));
            return changed;
        }

        // The number of another page makes cycles. The others are counts and offsets at their edges.
        int[] numbers = [random.Next(pages + 1), random.Next(PageBytes), -1, int.MaxValue, ushort.MaxValue << 16];
        BinaryPrimitives.WriteInt32LittleEndian(page[(random.Next(used) & ~3)..], numbers[random.Next(numbers.Length)]);
        return changed;
    }

    public override Decoded Decode(byte[] input)
    {
        using var image = new SnapshotImage(input);
        try
        {
            var store = image.Import(KvLimits.Default, skipHashCheck: true);
            return new(null, () => Check(store));
        }
        catch (InvalidDataException refusal)
        {
            return new(refusal.Message);
        }
    }

    /// <summary>A node must start with the store, and its next snapshot must contain the same.</summary>
    private static void Check(KvStateMachine store)
    {
        var exported = Export(SnapshotImage.Reopen(store));
        using var image = new SnapshotImage(exported);
        if (!Export(image.Restore()).AsSpan().SequenceEqual(exported))
            throw new BrokenPromiseException("the store changes when it is saved and restored again");
    }

    private static byte[] Sample(int keys)
    {
        var store = new KvStateMachine(new KvOptions());
        var loader = new KvRevisionLoader(store.State, oldestRevision: 2 + (keys / 2));
        loader.AddLease(7, 60_000, 60_000);
        for (var i = 0; i < keys; i++)
        {
            var item = new KvItem($"key{i % 50}", new byte[i == 2 ? 700 : i % 20]) { ModRevision = 2 + i };
            loader.Add(i % 7 == 6 ? item : item with { CreateRevision = 2, Version = 1 + i, Lease = 7 * (i % 2) });
        }

        loader.Reach(keys + 5);
        var password = BcryptHashes.ToPassword([.. "$2a$04$"u8, .. Enumerable.Repeat((byte)'a', 53)]);
        var permission = new Permission { Key = ByteString.CopyFromUtf8("key1") };
        var users = new UserStore
        {
            Enabled = true,
            Users = { new User { Name = "root", Password = password, Roles = { "root" } }, new User { Name = "app" } },
            Roles = { new Role { Name = "reader", Permissions = { permission } } },
        };
        loader.AddUnchanged(UserRules.Key, users.ToByteArray());
        return Export(store);
    }
}
