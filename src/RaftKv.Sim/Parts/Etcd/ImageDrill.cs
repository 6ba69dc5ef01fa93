using System.Buffers;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Etcd;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Damages both kinds of snapshots of a store behind their checksums. A reader must refuse them as invalid data, or
/// make a sound store of them.
/// </summary>
internal sealed class ImageDrill(Rig rig, KvStateMachine store)
{
    private const int PageBytes = BoltMeta.SmallestPageBytes;
    private const int Copies = 30;

    public void Run()
    {
        var own = new ArrayBufferWriter<byte>();
        using (var cut = store.Cut())
        {
            while (cut.WriteNext(own))
                continue;
        }

        var file = SnapshotImage.Export(store, PageBytes);
        var imported = Import(file)!;
        rig.Equal(
            "the revision of imported users", RestoredUsers.Of(imported).Revision, RestoredUsers.Of(store).Revision);
        var lease = imported.Query(KvRequest.ReadLeases()).Leases!.Single();
        rig.Equal("the time of an imported lease", lease.Ttl, store.Query(KvRequest.ReadLeases()).Leases![0].Ttl);
        rig.Between("its remaining time", lease.Remaining, lease.Ttl - TimeSpan.FromSeconds(1), lease.Ttl);
        for (var copies = 0; copies < Copies; copies++)
        {
            DamageOwn(own.WrittenSpan.ToArray());
            DamagePage([.. file]);
        }
    }

    private static KvStateMachine? Import(byte[] file, bool checksHash = false) => UnlessRefused(() =>
    {
        using var image = new SnapshotImage(file);
        return image.Import(KvLimits.Default, skipHashCheck: !checksHash);
    });

    private static KvStateMachine? UnlessRefused(Func<KvStateMachine> read)
    {
        try
        {
            return read();
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private void DamageOwn(byte[] snapshot)
    {
        // Most of the bytes are values. The beginning describes the store.
        var length = Math.Min(snapshot.Length, rig.Any(8, 200, int.MaxValue));
        byte[] damaged = [.. new DamagedEncodings(rig.Choose).Damage(snapshot[..length]), .. snapshot[length..]];
        var read = UnlessRefused(() =>
        {
            var copy = new KvStateMachine(new KvOptions());
            var restore = copy.BeginRestore();
            restore.Read(damaged);
            restore.Complete();
            return copy;
        });
        rig.Equal("the hash after a damaged snapshot", read?.StateHash ?? store.StateHash, store.StateHash);
    }

    private void DamagePage(byte[] file)
    {
        var number = rig.Below(file.Length / PageBytes);
        var page = file.AsSpan(number * PageBytes, PageBytes);
        var used = Math.Max(BoltNode.HeaderBytes, page.TrimEnd((byte)0).Length);
        var place = rig.Below(rig.Any(2 * BoltNode.HeaderBytes, used));
        // An import passes over the buckets for members and alarms, which are empty.
        var isNode = number > 1 && page[0] == number && page[1] == 0 && page[10] > 0;
        // A node begins with its number, its kind and, after the rest of its header, the flags of a leaf's first key.
        var isEvident = isNode && (place < 8 || (place == BoltNode.HeaderBytes && page[8] == 2));
        page[place] ^= (byte)(isEvident ? 1 : 1 << rig.Below(8));
        var isSealed = number < 2 && rig.OneIn(2);
        if (isSealed)
        {
            BoltMeta.Seal(page);
            page.CopyTo(file.AsSpan((1 - number) * PageBytes));
            // The magic number, the version and the size of a page.
            isEvident = place is >= BoltNode.HeaderBytes and < BoltNode.HeaderBytes + 12;
        }

        var checksHash = number > 1 && rig.OneIn(10);
        var read = Import(file, checksHash);
        rig.Require(read is null || !(isEvident || checksHash), $"damage at byte {place} of page {number} is accepted");
        if (number < 2 && !isSealed)
            rig.Equal("the revision with one intact meta page", read?.Revision, store.Revision);
        foreach (var entry in read?.State.Store.InKeyOrder().Where(each => each.Key != UserRules.Key) ?? [])
            rig.Between(
                "the revision that has created an imported key",
                entry.CreateRevision,
                1,
                Math.Min(entry.ModRevision, read!.Revision));
    }
}
