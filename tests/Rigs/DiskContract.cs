using RaftKv.Platform;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// The behaviour of failing disks on which storage relies. Each method tests one clause on a new disk.
/// </summary>
internal static class DiskContract
{
    private static readonly byte[] _data = "some bytes"u8.ToArray();

    public static IReadOnlyList<Func<DiskWorld, Task>> Clauses { get; } =
    [
        FlushReportsFailedWriteOnce, FailedFlushIsReported, FailedReadIsReported, FailedNameOperationChangesNothing,
        ShortWriteIsCompleted, FullDiskCanBeReadAndEmptied, ReadOnlyDiskCanBeReadOnly, HangingFlushHoldsUpWhatFollows,
        ScratchFileFailsAtOnce, WrittenDataOutlivesTheProcess, StorageStopsAtAnyErrorAndKeepsWhatItAcknowledged,
    ];

    public static async Task KeepsAsync(DiskWorld world, Func<DiskWorld, Task> clause)
    {
        try
        {
            await world.RunAsync(() => clause(world));
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"{world.GetType().Name} breaks {clause.Method.Name}.", failure);
        }
    }

    private static async Task FlushReportsFailedWriteOnce(DiskWorld world)
    {
        using var file = await world.Start().OpenAsync("a");
        world.Fail(DiskError.NextWrite);
        file.Write(0, _data);
        await FailsAsync(file.FlushAsync);
        await file.FlushAsync();
    }

    private static async Task FailedFlushIsReported(DiskWorld world)
    {
        using var file = await world.Start().OpenAsync("a");
        file.Write(0, _data);
        world.Fail(DiskError.NextFlush);
        await FailsAsync(file.FlushAsync);
        // The disk has lost the data, but the page cache still has it.
        await HoldsAsync(file, _data);
    }

    private static async Task ScratchFileFailsAtOnce(DiskWorld world)
    {
        await world.Start().ListAsync();
        using var file = world.CreateScratchFile();
        file.Write(5, _data);
        foreach (var error in new[] { DiskError.NextWrite, DiskError.Full, DiskError.ReadOnly })
        {
            world.Fail(error);
            Assert.ThrowsAny<IOException>(() => file.Write(100_000, _data));
        }

        world.Fail(DiskError.NextRead);
        var read = new byte[_data.Length];
        // A disk can also return wrong bytes, and only the caller can know.
        if (Record.Exception(() => file.Read(5, read)) is { } failure)
            Assert.IsAssignableFrom<IOException>(failure);
        else
            Assert.NotEqual(_data, read);
        file.Read(5, read);
        Assert.Equal(_data, read);
    }

    private static async Task FailedReadIsReported(DiskWorld world)
    {
        using var file = await world.Start().OpenAsync("a");
        file.Write(0, _data);
        await file.FlushAsync();
        world.Fail(DiskError.NextRead);
        await FailsAsync(async () => await file.ReadAsync(0, new byte[4]));
        await HoldsAsync(file, _data);
    }

    private static async Task FailedNameOperationChangesNothing(DiskWorld world)
    {
        var disk = world.Start();
        (await disk.OpenAsync("a")).Dispose();
        foreach (var operation in (Func<ValueTask>[])
            [
                async () => await disk.OpenAsync("b"), async () => await disk.ListAsync(),
                () => disk.RenameAsync("a", "b"), () => disk.DeleteAsync("a"), disk.FlushDirectoryAsync,
            ])
        {
            world.Fail(DiskError.NextNameOperation);
            await FailsAsync(operation);
            world.Repair();
            Assert.Equal(["a"], await disk.ListAsync());
        }

        await FailsAsync(() => disk.RenameAsync("absent", "b"));
        await disk.DeleteAsync("absent");
    }

    private static async Task ShortWriteIsCompleted(DiskWorld world)
    {
        using var file = await world.Start().OpenAsync("a");
        world.Fail(DiskError.ShortWrites);
        file.Write(0, _data);
        file.SetLength(100_000);
        await file.FlushAsync();
        await HoldsAsync(file, [.. _data, .. new byte[100_000 - _data.Length]]);
    }

    private static async Task FullDiskCanBeReadAndEmptied(DiskWorld world)
    {
        var disk = world.Start();
        using var file = await disk.OpenAsync("a");
        file.Write(0, _data);
        await file.FlushAsync();
        world.Fail(DiskError.Full);
        file.Write(_data.Length, new byte[5000]);
        await FailsAsync(file.FlushAsync);
        file.SetLength(10_000);
        await FailsAsync(file.FlushAsync);
        var read = new byte[_data.Length];
        Assert.Equal(read.Length, await file.ReadAsync(0, read));
        Assert.Equal(_data, read);
        await disk.DeleteAsync("a");
        await disk.FlushDirectoryAsync();
        Assert.Empty(await disk.ListAsync());
    }

    private static async Task ReadOnlyDiskCanBeReadOnly(DiskWorld world)
    {
        var disk = world.Start();
        using var file = await disk.OpenAsync("a");
        file.Write(0, _data);
        await file.FlushAsync();
        world.Fail(DiskError.ReadOnly);
        file.Write(0, new byte[1]);
        await FailsAsync(file.FlushAsync);
        await FailsAsync(async () => await disk.OpenAsync("a"));
        await FailsAsync(() => disk.RenameAsync("a", "b"));
        await FailsAsync(() => disk.DeleteAsync("a"));
        Assert.Equal(["a"], await disk.ListAsync());
        await HoldsAsync(file, _data);
    }

    private static async Task HangingFlushHoldsUpWhatFollows(DiskWorld world)
    {
        var disk = world.Start();
        using var file = await disk.OpenAsync("a");
        world.Fail(DiskError.Hanging);
        file.Write(0, _data);
        Task flush = file.FlushAsync().AsTask(), list = disk.ListAsync().AsTask();
        await world.PauseAsync();
        Assert.False(flush.IsCompleted || list.IsCompleted);
        world.Repair();
        await flush;
        await list;
    }

    private static async Task WrittenDataOutlivesTheProcess(DiskWorld world)
    {
        var disk = world.Start();
        var file = await disk.OpenAsync("a");
        file.Write(0, _data);
        await disk.RenameAsync("a", "b");
        disk = world.Start();
        Assert.Equal(["b"], await disk.ListAsync());
        using var again = await disk.OpenAsync("b");
        await HoldsAsync(again, _data);
    }

    private static async Task StorageStopsAtAnyErrorAndKeepsWhatItAcknowledged(DiskWorld world)
    {
        var stops = 0;
        var bench = new StorageBench { OpenDisk = world.Start };
        await bench.OpenAsync();
        foreach (var error in Enum.GetValues<DiskError>().Except([DiskError.Hanging]))
        {
            for (var step = 0; step < 12; step++)
            {
                try
                {
                    await LiveAsync(bench, step, () => world.Fail(error));
                }
                catch (IOException)
                {
                    stops++;
                    Assert.ThrowsAny<IOException>(() => bench.WriteTerm(long.MaxValue));
                }

                world.Repair();
                bench.Persister.Dispose();
                // The bench compares the recovered data with the acknowledged data.
                await bench.OpenAsync();
            }
        }

        Assert.InRange(stops, 40, 80);
    }

    /// <summary>Runs twelve steps with new segments and a snapshot. From one of the steps on, the disk fails.</summary>
    private static async Task LiveAsync(StorageBench bench, int failingStep, Action fail)
    {
        for (var step = 0; step < 12; step++)
        {
            if (step == failingStep)
                fail();
            if (step == 0)
                bench.WriteTerm(bench.Written.HardState.Term.Value + 1);
            var last = bench.Written.LastIndex;
            if (step == 8)
                await bench.CompactAsync(last, last - 1);
            else
                bench.WriteEntries(last + 1, 700);
            await bench.FlushAsync();
        }
    }

    private static Task<IOException> FailsAsync(Func<ValueTask> operation) =>
        Assert.ThrowsAnyAsync<IOException>(async () => await operation());

    private static async Task HoldsAsync(IDiskFile file, byte[] expected)
    {
        var read = new byte[expected.Length + 1];
        Assert.Equal(expected.Length, await file.ReadAsync(0, read));
        Assert.Equal(expected, read[..^1]);
    }
}
