using RaftKv.Hosting.Threading;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class LoopThreadTests : IDisposable
{
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LoopThread _loop;

    public LoopThreadTests() => _loop = new LoopThread("test", exception => _failure.SetResult(exception));

    public void Dispose() => _loop.Dispose();

    [Fact]
    public async Task Posts_from_one_thread_run_in_order()
    {
        var seen = new List<int>();
        for (var i = 0; i < 1000; i++)
            _loop.Post(state => seen.Add(_loop.IsCurrent ? (int)state! : -1), i);
        await _loop.RunAsync(() => { });
        Assert.Equal(Enumerable.Range(0, 1000), seen);
        Assert.False(_loop.IsCurrent);
    }

    [Fact]
    public async Task Posts_from_several_threads_run_one_at_a_time()
    {
        var count = 0;
        var threads = Enumerable.Range(0, 4).Select(_ => new Thread(() =>
        {
            for (var i = 0; i < 10_000; i++)
                _loop.Post(_ => count++, null);
        })).ToArray();
        foreach (var thread in threads)
            thread.Start();
        foreach (var thread in threads)
            thread.Join();
        await _loop.RunAsync(() => { });
        Assert.Equal(40_000, count);
    }

    [Fact]
    public async Task End_of_turn_work_runs_once_after_all_earlier_posts()
    {
        var seen = new List<string>();
        await _loop.RunAsync(() =>
        {
            _loop.AtEndOfTurn(() => seen.Add("end"));
            seen.Add("turn");
        });
        await _loop.RunAsync(() => seen.Add("next"));
        Assert.Equal(["turn", "end", "next"], seen);
    }

    [Fact]
    public async Task Input_that_arrives_during_a_long_turn_runs_before_due_timers()
    {
        var seen = new List<string>();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(
            _ =>
            {
                _ = _loop.Timers.CreateTimer(
                    _ =>
                    {
                        seen.Add("timer");
                        done.SetResult();
                    },
                    null, TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
                SpinWait.SpinUntil(() => _loop.Timers.MillisecondsUntilDue() == 0);
                _loop.Post(_ => seen.Add("message"), null);
            },
            null);
        await done.Task;
        Assert.Equal(["message", "timer"], seen);
    }

    [Fact]
    public async Task An_await_on_the_loop_resumes_on_the_loop()
    {
        var resumed = await _loop.RunAsync(async () =>
        {
            await Task.Run(() => { });
            await Task.Delay(TimeSpan.FromMilliseconds(1), _loop.Timers);
            return _loop.IsCurrent;
        });
        Assert.True(resumed);
    }

    [Fact]
    public async Task An_unhandled_exception_stops_the_loop_and_is_reported()
    {
        _loop.Post(_ => throw new InvalidOperationException("broken"), null);
        Assert.Equal("broken", (await _failure.Task).Message);
        Assert.True(_loop.IsStopped);
        _loop.Post(_ => throw new InvalidOperationException("never run"), null);
    }

    [Fact]
    public async Task An_exception_after_an_await_also_stops_the_loop()
    {
        _loop.Post(
            async _ =>
            {
                await Task.Yield();
                throw new InvalidOperationException("broken later");
            },
            null);
        Assert.Equal("broken later", (await _failure.Task).Message);
    }

    [Fact]
    public void A_stopped_loop_runs_nothing()
    {
        var ran = false;
        _loop.Post(_ => _loop.Stop(), null);
        _loop.Dispose();
        _loop.Post(_ => ran = true, null);
        Assert.True(_loop.IsStopped);
        Assert.False(ran);
    }
}
