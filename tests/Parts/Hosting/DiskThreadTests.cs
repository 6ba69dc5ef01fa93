using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Threading;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

/// <summary>The loop's thread may flush. A flush that hangs must not stop the loop.</summary>
public sealed class DiskThreadTests : IDisposable
{
    private readonly LoopThread _loop = new("disk test", fault => Assert.Fail(fault.Message));
    private readonly DiskThread _disk;

    public DiskThreadTests() => _disk = new DiskThread("disk test's disk", _loop);

    public void Dispose()
    {
        _loop.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public async Task A_quick_fsync_runs_on_the_loop_thread()
    {
        var (loop, disk) = (0, 0);
        await _loop.RunAsync(() =>
        {
            loop = Environment.CurrentManagedThreadId;
            return FlushAsync(() => disk = Environment.CurrentManagedThreadId);
        });
        Assert.Equal(loop, disk);
    }

    [Fact]
    public async Task A_slow_operation_queued_after_a_quick_fsync_does_not_run_on_the_loop_thread()
    {
        var loop = 0;
        var disk = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        await _loop.RunAsync(() =>
        {
            loop = Environment.CurrentManagedThreadId;
            _ = FlushAsync(() => { });
            _disk.TryEnqueue(() => disk.SetResult(Environment.CurrentManagedThreadId));
        });
        Assert.NotEqual(loop, await disk.Task);
    }

    [Fact]
    public async Task Fast_reads_do_not_bring_slow_fsyncs_back_to_the_loop_thread()
    {
        var ranOnLoop = new List<bool>();
        for (var round = 0; round < 80; round++)
        {
            await _loop.RunAsync(async () =>
            {
                await _disk.RunAsync(() => { });
                return true;
            });
            await _loop.RunAsync(() => FlushAsync(() =>
            {
                ranOnLoop.Add(_loop.IsCurrent);
                Thread.Sleep(2);
            }));
        }

        // It takes about 50 fsyncs to learn that the disk is slow.
        Assert.DoesNotContain(true, ranOnLoop[60..]);
    }

    [Fact]
    public async Task The_loop_continues_while_an_fsync_hangs()
    {
        var done = new List<int>();
        var flushes = new List<Task>();
        for (var round = 0; round < 5; round++)
        {
            using var hang = new ManualResetEventSlim();
            using var hangs = new ManualResetEventSlim();
            await _loop.RunAsync(() =>
            {
                _disk.TryEnqueue(() => done.Add(done.Count), isQuick: true);
                flushes.Add(FlushAsync(() =>
                {
                    hangs.Set();
                    hang.Wait();
                    done.Add(done.Count);
                }));
            });
            hangs.Wait();
            await _loop.RunAsync(() => flushes.Add(FlushAsync(() => done.Add(done.Count))));
            Assert.False(flushes[^2].IsCompleted);
            hang.Set();
            await Task.WhenAll(flushes);
            // Until the disk thread waits again, flushes do not run on the loop's thread.
            for (var i = 0; i < 100; i++)
                await _loop.RunAsync(() => FlushAsync(() => { }));
        }

        Assert.Equal(Enumerable.Range(0, 15), done);
    }

    [Fact]
    public async Task An_operation_from_another_thread_waits_for_an_fsync_on_the_loop_thread()
    {
        using var hasBegun = new ManualResetEventSlim();
        var overlaps = false;
        var later = Task.CompletedTask;
        await _loop.RunAsync(() => FlushAsync(() =>
        {
            later = Task.Run(() => _disk.RunAsync(hasBegun.Set).AsTask());
            overlaps |= hasBegun.Wait(200);
        }));
        await later;
        Assert.False(overlaps);
    }

    [Fact]
    public async Task The_loop_and_the_disk_thread_can_stop_while_an_fsync_hangs()
    {
        using var hang = new ManualResetEventSlim();
        using var hangs = new ManualResetEventSlim();
        var isDone = false;
        await _loop.RunAsync(() =>
        {
            _ = _disk.RunAsync(() =>
            {
                hangs.Set();
                hang.Wait();
                isDone = true;
            }, isQuick: true).AsTask();
        });
        hangs.Wait();
        _loop.Dispose();
        hang.Set();
        _disk.Dispose();
        Assert.True(isDone);
    }

    private async Task<bool> FlushAsync(Action flush)
    {
        await _disk.RunAsync(flush, isQuick: true);
        Assert.True(_loop.IsCurrent);
        return true;
    }
}
