using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Threading;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed partial class FileDiskTests : IDisposable
{
    private static readonly StorageOptions _options = new() { SegmentBytes = 4096, SnapshotChunkBytes = 512 };
    private readonly string _directory = Path.Combine(Path.GetTempPath(), "raftkv-" + Guid.NewGuid().ToString("N"));
    private readonly LoopThread _loop;
    private Exception? _failure;

    public FileDiskTests() => _loop = new LoopThread("test", exception => _failure = exception);

    public void Dispose()
    {
        _loop.Dispose();
        Assert.Null(_failure);
        if (Directory.Exists(_directory))
            Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public Task Flushed_data_is_still_there_after_reopening_the_directory() => OnLoop(async () =>
    {
        var log = NaiveLog.Fresh;
        for (var life = 0; life < 3; life++)
        {
            using var disk = new FileDisk(_directory, _loop);
            var recovered = await Persister.OpenAsync(disk, _options, StorageBench.Identity, FirstStart.Joins);
            Assert.Null(log.Difference(recovered, await recovered.LoadSnapshotAsync()));
            using var persister = recovered.Persister;
            for (var token = 1; token <= 30; token++)
            {
                var write = token switch
                {
                    1 => new StorageWrite(token, StorageWriteKind.HardState) { HardState = new(new(life + 1), new(2)) },
                    20 => new StorageWrite(token, StorageWriteKind.Compact)
                    {
                        Snapshot = new(new(log.LastIndex - 5), log.Entries[^6].Term),
                        CompactThrough = new(log.LastIndex - 9),
                    },
                    _ => new StorageWrite(token, StorageWriteKind.Append)
                    {
                        Entries = new[] { StorageBench.Entry(log.LastIndex + 1, new(life + 1), 300) },
                    },
                };
                if (write.Kind == StorageWriteKind.Compact)
                    await persister.SaveSnapshotAsync(write.Snapshot, NaiveLog.Content(write.Snapshot));
                persister.Append(write);
                log = log.After(write);
                Assert.Equal(token, await persister.FlushAsync());
                await persister.MaintainAsync();
                Assert.True(_loop.IsCurrent);
            }
        }
    });

    [Fact]
    public Task Two_disks_cannot_use_the_same_directory() => OnLoop(async () =>
    {
        using (new FileDisk(_directory, _loop))
        {
            var refusal = Assert.Throws<IOException>(() => new FileDisk(_directory, _loop));
            Assert.Contains("in use by another process", refusal.Message, StringComparison.Ordinal);
        }

        using var disk = new FileDisk(_directory, _loop);
        Assert.Empty(await disk.ListAsync());
    });

    [Fact]
    public Task A_write_that_fails_is_reported_by_the_next_flush() => OnLoop(async () =>
    {
        using var disk = new FileDisk(_directory, _loop);
        using var file = await disk.OpenAsync("a");
        file.Write(-1, new byte[1]);
        await Assert.ThrowsAsync<IOException>(async () => await file.FlushAsync());
    });

    [Fact]
    public Task Files_can_be_extended_cut_renamed_and_deleted() => OnLoop(async () =>
    {
        using var disk = new FileDisk(_directory, _loop);
        using (var file = await disk.OpenAsync("a"))
        {
            file.Write(0, "hello"u8.ToArray());
            file.SetLength(100_000);
            Assert.Equal(100_000, file.Length);
            file.SetLength(4);
            file.SetLength(6);
            await file.FlushAsync();
            var bytes = new byte[10];
            Assert.Equal(6, await file.ReadAsync(0, bytes));
            Assert.Equal("hell\0\0"u8.ToArray(), bytes[..6]);
            Assert.Equal(0, await file.ReadAsync(6, bytes));
        }

        (await disk.OpenAsync("b")).Dispose();
        Assert.Equal(["a", "b"], await disk.ListAsync());
        await disk.RenameAsync("a", "b");
        await disk.FlushDirectoryAsync();
        Assert.Equal(["b"], await disk.ListAsync());
        await disk.DeleteAsync("b");
        await disk.DeleteAsync("b");
        Assert.Empty(await disk.ListAsync());
        await Assert.ThrowsAsync<ArgumentException>(async () => await disk.OpenAsync("../b"));
    });

    /// <summary>Release 0.5.0 also kept the answers for slow clients in such files.</summary>
    [Fact]
    public Task A_start_deletes_the_scratch_files_of_an_earlier_process() => OnLoop(async () =>
    {
        using var disk = new FileDisk(_directory, _loop);
        var leftover = Path.Combine(_directory, "values-7.tmp");
        await File.WriteAllBytesAsync(leftover, new byte[100]);

        var recovered = await Persister.OpenAsync(disk, _options, StorageBench.Identity, FirstStart.Joins);
        recovered.Persister.Dispose();

        Assert.False(File.Exists(leftover));
    });

    [LinuxFact]
    public Task A_start_does_not_wait_until_the_last_scratch_file_is_freed() => OnLoop(async () =>
    {
        var freeing = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        using var mayFree = new ManualResetEventSlim();
        _ = freeing.StartNew(() => mayFree.Wait(TimeSpan.FromSeconds(20)));
        using var disk = new FileDisk(_directory, _loop) { Freeing = freeing.Scheduler! };
        using (var leftover = File.Create(Path.Combine(_directory, "values-1.tmp")))
            leftover.SetLength(100 << 20);

        var recovered = await Persister.OpenAsync(disk, _options, StorageBench.Identity, FirstStart.Joins);
        recovered.Persister.Dispose();

        Assert.Equal(1, CountUnfreedFiles());
        mayFree.Set();
        await freeing.StartNew(() => Assert.Equal(0, CountUnfreedFiles()));
    });

    [LinuxFact]
    public Task Neither_the_loop_nor_the_log_waits_until_a_large_file_is_freed() => OnLoop(async () =>
    {
        var freeing = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        using var mayFree = new ManualResetEventSlim();
        _ = freeing.StartNew(() => mayFree.Wait(TimeSpan.FromMinutes(1)));
        using var disk = new FileDisk(_directory, _loop) { Freeing = freeing.Scheduler! };
        using (var scratch = disk.CreateScratchFile())
            scratch.Write(100 << 20, [1]);
        using (var segment = await disk.OpenAsync("segment"))
            segment.Write(new StorageOptions().SegmentBytes - 1, new byte[1]);

        var deletion = disk.DeleteAsync("segment");
        await disk.FlushDirectoryAsync();

        Assert.Empty(await disk.ListAsync());
        Assert.Equal(2, CountUnfreedFiles());
        mayFree.Set();
        await deletion;
        Assert.True(_loop.IsCurrent);
        Assert.Equal(0, CountUnfreedFiles());
    });

    private int CountUnfreedFiles() => Directory.GetFiles("/proc/self/fd")
        .Select(handle => new FileInfo(handle).LinkTarget ?? "")
        .Count(path => path.StartsWith(_directory, StringComparison.Ordinal) && !File.Exists(path));

    private Task OnLoop(Func<Task> test)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(async _ =>
        {
            try
            {
                await test();
                done.SetResult();
            }
            catch (Exception exception)
            {
                done.SetException(exception);
            }
        }, null);
        return done.Task;
    }
}
