using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints the results of the members of <see cref="ThreadPool"/>.</summary>
internal static class PoolMembers
{
    private static readonly AsyncLocal<string> _context = new();
    private static readonly SemaphoreSlim _called = new(0);

    public static void Print()
    {
        Callbacks();
        ThreadPool.GetMinThreads(out var workers, out _);
        Show(() => workers == Environment.ProcessorCount);
        Show(() => (ThreadPool.SetMinThreads(0, 0), Limits()));
        Show(() => (ThreadPool.SetMinThreads(20, 30), Limits()));
        Show(() => (ThreadPool.SetMinThreads(-1, 1), Limits()));
        Show(() => (ThreadPool.SetMaxThreads(19, 30), Limits()));
        Show(() => (ThreadPool.SetMaxThreads(100_000, 100_000), Limits()));
        Show(() => (ThreadPool.SetMaxThreads(50, 60), Limits()));
        Show(() => (ThreadPool.SetMinThreads(51, 1), Limits()));
        Show(() => ThreadPool.BindHandle(1));
        unsafe
        {
            Show(() => ThreadPool.UnsafeQueueNativeOverlapped(null));
        }
    }

    private static void Callbacks()
    {
        _context.Value = "flows";
        ThreadPool.QueueUserWorkItem(state => Report(state, false), "queued");
        _called.Wait();
        ThreadPool.UnsafeQueueUserWorkItem(state => Report(state, false), "queued without context");
        _called.Wait();
        using var signal = new AutoResetEvent(false);
        ThreadPool.UnsafeRegisterWaitForSingleObject(signal, Report, "times out", 1, executeOnlyOnce: true);
        _called.Wait();
        var wait = ThreadPool.RegisterWaitForSingleObject(signal, Report, "signalled", -1, executeOnlyOnce: false);
        for (var round = 0; round < 2; round++)
        {
            signal.Set();
            _called.Wait();
        }

        Show(() => wait.Unregister(null));
    }

    private static void Report(object? state, bool isTimedOut)
    {
        Show(() => (state, isTimedOut, _context.Value, Thread.CurrentThread.IsThreadPoolThread));
        _called.Release();
    }

    private static string Limits()
    {
        ThreadPool.GetMinThreads(out var leastWorkers, out var leastCompletions);
        ThreadPool.GetMaxThreads(out var mostWorkers, out var mostCompletions);
        return $"{leastWorkers} {leastCompletions} {mostWorkers} {mostCompletions}";
    }
}
