using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>Fills and empties the parts that manage memory, with sizes that the store of a seed never has.</summary>
public sealed class MemoryProperties
{
    public enum Write { PutShort, PutLong, AppendShort, AppendLong, DeleteAll, BeginSnapshot, EndSnapshot }

    [Property]
    public void Values_come_back_unchanged_and_free_places_unite_again(bool hasLittleMemory, Use[] uses)
    {
        const int MostValues = 8;
        int[] sizes = [1, 1024, 1025, 4096];
        using var file = new LabScratchFile();
        var memory = new ValueMemory(hasLittleMemory ? 1024 : 6000, () => file);
        var space = new ScratchSpace(memory, largestOrder: 3);
        var values = new List<(MovableBytes Movable, byte[] Bytes)>();
        foreach (var (step, use) in uses.Index())
        {
            var bytes = new byte[sizes[use.NewSize % sizes.Length]];
            bytes[^1] = (byte)step;
            var wanted = memory.Bytes + bytes.Length;
            values.Add((new MovableBytes(space, bytes, bytes.Length), bytes));
            Assert.InRange(memory.Bytes, wanted <= memory.MaxBytes ? wanted : 0, memory.MaxBytes);

            var value = values[use.Read % values.Count];
            var found = use.Peeks ? value.Movable.Peek() : value.Movable.Read();
            Assert.True(found.AsSpan().SequenceEqual(value.Bytes));
            if (values.Count == MostValues && values.Remove(value))
                value.Movable.Drop();
        }

        Assert.InRange(file.Writes, 0, uses.Length);
        Assert.All(file.Content.Keys, offset => Assert.InRange(offset, 0, MostValues * sizes.Max()));
        values.ForEach(value => value.Movable.Drop());
        Assert.Equal(0, space.Write(new byte[8192]));
        _ = new MovableBytes(space, [1], 1);
        space.Close();
        Assert.Equal(0, memory.Bytes);
        Assert.Empty(file.Content);
    }

    [Fact]
    public void A_write_to_a_full_scratch_file_keeps_no_extent()
    {
        using var file = new LabScratchFile { IsFull = true };
        var space = new ScratchSpace(new ValueMemory(maxBytes: 4, () => file));
        Assert.Throws<IOException>(() => space.Write([1, 2]));
        file.IsFull = false;

        Assert.Equal(0, space.Write([3]));
        Assert.Equal(1, space.Bytes);
    }

    [Fact]
    public void A_value_that_is_read_again_and_again_comes_back_from_the_disk_once()
    {
        var space = new ScratchSpace(new ValueMemory(maxBytes: 4, () => new LabScratchFile()));
        var hot = new MovableBytes(space, [0], 1);

        for (var others = 0; others < 60; others++)
        {
            _ = new MovableBytes(space, [1], 1);
            if (others > 30)
                hot.Read();
        }

        Assert.Equal(1, space.Reads);
    }

    [Property(EndSize = 40)]
    public void A_value_takes_no_memory_when_no_key_history_or_snapshot_has_it(StoreStep[] steps)
    {
        var memory = new ValueMemory(1 << 20, () => new LabScratchFile());
        var rig = KvRig.WithHistory(new KvOptions { ValueMemory = memory });
        var store = rig.InMemory;
        ISnapshotCut? cut = null;
        foreach (var step in steps)
        {
            if (step.Write is Write.BeginSnapshot or Write.EndSnapshot)
            {
                cut?.Dispose();
                cut = step.Write == Write.BeginSnapshot ? store.Cut() : null;
            }
            else
            {
                rig.Execute(RequestOf(step, memory.SmallestBytes));
            }
        }

        cut?.Dispose();
        rig.Execute(KvRequest.DeleteRange(new KvScan { From = "a" }));
        store.Cut().Dispose();
        rig.Execute(KvRequest.Compact(rig.Execute(KvRequest.Put("z", "")).Revision));
        store.DropCompacted();

        Assert.Equal(0, memory.Bytes);
    }

    [Fact]
    public void A_store_that_is_closed_during_a_snapshot_frees_its_values_after_it()
    {
        var memory = new ValueMemory(1 << 20, () => new LabScratchFile());
        var rig = KvRig.WithHistory(new KvOptions { ValueMemory = memory });
        rig.Execute(KvRequest.Put("k", new byte[memory.SmallestBytes]));
        Assert.InRange(memory.Bytes, memory.SmallestBytes, 2 * memory.SmallestBytes);

        using (rig.InMemory.Cut())
            rig.InMemory.Close();

        Assert.Equal(0, memory.Bytes);
    }

    [Property]
    public void The_account_keeps_each_share_and_its_limit_and_has_a_reserve_for_small_needs(Need[] needs)
    {
        const int Limit = 2000;
        var account = new MemoryAccount(Limit);
        var uses = Enum.GetValues<MemoryUse>().Except([MemoryUse.Values]).ToList();
        foreach (var need in needs)
        {
            var use = uses[need.Use % uses.Count];
            var before = account.BytesOf(use);
            var room = account.ValueCapacityBytes;

            var isGranted = account.TryAdd(use, need.Bytes, need.IsSmall);

            Assert.Equal(before + (isGranted ? need.Bytes : 0), account.BytesOf(use));
            Assert.InRange(account.BytesOf(use), 0, account.ShareOf(use));
            Assert.InRange(account.ValueCapacityBytes, 1, Math.Min(room, Limit - uses.Sum(account.BytesOf)));
            if (isGranted && !need.IsSmall)
                Assert.True(account.TryAdd(use, 1, isSmall: true));
        }
    }

    private static KvRequest RequestOf(StoreStep step, int longBytes)
    {
        var key = step.IsOtherKey ? "b" : "a";
        var value = new byte[step.Write is Write.PutLong or Write.AppendLong ? longBytes : 1];
        var write = step.Write switch
        {
            Write.PutShort or Write.PutLong => KvRequest.Put(key, value),
            Write.AppendShort or Write.AppendLong => KvRequest.Append(key, value),
            _ => KvRequest.DeleteRange(new KvScan { From = "a" }),
        };
        var withUnknownLease = KvRequest.Put(key, value) with { Lease = 1 };
        return step.IsRefused ? KvRequest.Transact(new([], [write, withUnknownLease], [])) : write;
    }

    public sealed record Use(byte NewSize, byte Read, bool Peeks);

    public sealed record StoreStep(Write Write, bool IsOtherKey, bool IsRefused);

    public sealed record Need(byte Use, byte Bytes, bool IsSmall);
}
