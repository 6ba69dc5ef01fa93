using RaftKv.KeyValue;

namespace RaftKv.Sim.Parts;

/// <summary>Fills and empties the parts that manage memory, with sizes that the store of a seed never has.</summary>
internal sealed class MemoryDrill(Rig rig)
{
    private const int Steps = 60;

    public Task RunAsync()
    {
        MoveValues();
        KeepHotValue();
        EmptyStore();
        Account();
        return Task.CompletedTask;
    }

    private void MoveValues()
    {
        var file = new LabScratchFile();
        var memory = new ValueMemory(rig.Any(1024, 6000), () => file);
        var space = new ScratchSpace(memory, largestOrder: 3);
        var values = new List<(MovableBytes Movable, byte[] Bytes)>();
        for (var step = 0; step < Steps; step++)
        {
            var bytes = new byte[rig.Any(1, 1024, 1025, 4096)];
            bytes[^1] = (byte)step;
            var fits = memory.Bytes + bytes.Length <= memory.MaxBytes;
            var before = memory.Bytes;
            values.Add((new MovableBytes(space, bytes, bytes.Length), bytes));
            rig.Between("the bytes in memory", memory.Bytes, fits ? before + bytes.Length : 0, memory.MaxBytes);

            var value = values[rig.Below(values.Count)];
            var found = rig.OneIn(2) ? value.Movable.Read() : value.Movable.Peek();
            rig.Require(found.AsSpan().SequenceEqual(value.Bytes), "a value comes back changed");
            if (values.Count < 8)
                continue;
            value.Movable.Drop();
            values.Remove(value);
        }

        // Eight values never need more than eight of the largest places, and all free places unite again.
        rig.Between("the number of writes", file.Writes, 1, Steps);
        rig.Between("the last offset in the file", file.Content.Keys.Max(), 0, 8 * 4096);
        values.ForEach(value => value.Movable.Drop());
        rig.Equal("the place of a value in an empty file", space.Write(new byte[8192]), 0);
        _ = new MovableBytes(space, [1], 1);
        space.Close();
        rig.Require(memory.Bytes == 0 && file.Content.Count == 0, "a closed store keeps its memory or its file");
    }

    /// <summary>
    /// A value that is read again and again comes back from the disk once, however many others arrive.
    /// </summary>
    private void KeepHotValue()
    {
        var space = new ScratchSpace(new ValueMemory(maxBytes: 4, () => new LabScratchFile()));
        var hot = new MovableBytes(space, [0], 1);
        for (var step = 0; step < Steps; step++)
        {
            _ = new MovableBytes(space, [1], 1);
            if (step > Steps / 2)
                hot.Read();
        }

        rig.Equal("the number of reads from the disk", space.Reads, 1L);
    }

    /// <summary>A value's memory is free when no key, no history and no snapshot in progress has it.</summary>
    private void EmptyStore()
    {
        var memory = new ValueMemory(1 << 20, () => new LabScratchFile());
        var store = LabStore.WithHistory(new KvOptions { ValueMemory = memory });
        var all = KvRequest.DeleteRange(new KvScan { From = "a" });
        for (var rounds = 0; rounds < 4; rounds++)
        {
            using var cut = rig.OneIn(2) ? store.Machine.Cut() : null;
            for (var writes = 0; writes < 5; writes++)
            {
                var put = KvRequest.Put(rig.Any("a", "b"), new byte[rig.Any(1, memory.SmallestBytes)]);
                var write = rig.Any(put, put, KvRequest.Append(put.Key, put.Value), all);
                var refused = KvRequest.Transact(new([], [write, put with { Lease = 1 }], []));
                store.Apply(rig.Any(write, write, refused));
            }
        }

        store.Apply(all);
        store.Machine.Cut().Dispose();
        store.Apply(KvRequest.Compact(store.Apply(KvRequest.Put("z", "")).Revision));
        store.Machine.DropCompacted();
        rig.Equal("the memory for the values of an emptied store", memory.Bytes, 0L);
        store.Apply(KvRequest.Put("z", new byte[memory.SmallestBytes]));
        rig.Between("that with one value", memory.Bytes, memory.SmallestBytes, 2 * memory.SmallestBytes);
        using (store.Machine.Cut())
            store.Machine.Close();
        rig.Equal("that of a closed store", memory.Bytes, 0L);
    }

    /// <summary>The shares are those of the manual, in percent.</summary>
    private void Account()
    {
        const int Percent = 400;
        var account = new MemoryAccount(100 * Percent);
        var uses = Enum.GetValues<MemoryUse>();
        for (var step = 0; step < Steps; step++)
        {
            var use = rig.Any(uses);
            var isSmall = rig.OneIn(2);
            var share = Percent * use switch
            {
                MemoryUse.Connections or MemoryUse.Events => 10,
                MemoryUse.Log => 15,
                MemoryUse.Requests or MemoryUse.Watches => 25,
                _ => 100,
            };
            var held = account.BytesOf(use);
            var unmovable = uses.Where(each => each != MemoryUse.Values).Sum(account.BytesOf);
            var room = Math.Min((isSmall ? share : share * 3 / 4) - held, ((isSmall ? 75 : 65) * Percent) - unmovable);
            rig.Equal("the room for values", account.RoomForValues, Math.Max(2 * Percent, (45 * Percent) - unmovable));
            rig.Require(!account.TryAdd(use, room + 1, isSmall), $"{use} gets more than its room");
            rig.Require(account.TryAdd(use, room, isSmall), $"{use} does not get its room");
            rig.Equal($"the memory of {use}", account.BytesOf(use), held + room);
            account.Add(use, rig.Below(10 * Percent) - held - room);
        }
    }
}
