using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Programs that must end, and not return false, in every seed. Their times are simulated ones.</summary>
internal static class Correct
{
    [ThreadStatic]
    private static string? _tenant;

    public static bool StampsRows()
    {
        var watch = Stopwatch.StartNew();
        var rows = new ConcurrentQueue<DateTime>();
        for (var row = 0; row < 100_000; row++)
            rows.Enqueue(DateTime.UtcNow);
        return watch.Elapsed < TimeSpan.FromSeconds(1);
    }

    public static void PollsClock()
    {
        var watch = Stopwatch.StartNew();
        while (watch.Elapsed < TimeSpan.FromSeconds(2))
            Thread.SpinWait(10_000);
    }

    public static void ComputesUntilCancelled()
    {
        using var budget = new CancellationTokenSource(20);
        while (!budget.Token.IsCancellationRequested)
        {
        }
    }

    public static void ChecksTokenOften()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        for (var round = 0; round < 20_000_000; round++)
            deadline.Token.ThrowIfCancellationRequested();
    }

    /// <summary>All seeds share the framework's objects, so the next seed needs this lock, too.</summary>
    public static bool EndsWhilePollingUnderLock()
    {
        var shared = StringComparer.Ordinal;
        if (Monitor.IsEntered(shared) || !Monitor.TryEnter(shared))
            return false;
        Monitor.Exit(shared);
        new Thread(Poll) { IsBackground = true }.Start();
        Thread.Sleep(3);
        return true;

        void Poll()
        {
            for (var rounds = 0L; rounds >= 0;)
            {
                lock (shared)
                    rounds++;
            }
        }
    }

    /// <summary>The workers yield until the last has begun, which must not take the pool's starvation time.</summary>
    public static bool YieldingThreadsLeaveRoom()
    {
        const int Workers = 17;
        var begun = 0;
        var watch = Stopwatch.StartNew();
        Task.WaitAll(Enumerable.Range(0, Workers).Select(_ => Task.Run(Work)));
        return watch.ElapsedMilliseconds < 400;

        void Work()
        {
            Interlocked.Increment(ref begun);
            while (Volatile.Read(ref begun) < Workers)
                Thread.Yield();
        }
    }

    public static bool LongLoopTakesFewThreads()
    {
        var threads = new ConcurrentDictionary<Thread, bool>();
        Parallel.For(0, 2_000_000, () => threads.TryAdd(Thread.CurrentThread, true), (_, _, own) => own, _ => { });
        return threads.Count <= 32;
    }

    public static bool BlockingLoopTakesFewThreads()
    {
        var counts = new int[1000];
        var open = 0;
        Parallel.ForEach(Enumerable.Range(0, counts.Length), item =>
        {
            counts[item] = Interlocked.Increment(ref open);
            Thread.Sleep(2);
            Interlocked.Decrement(ref open);
        });
        return counts.Max() is >= 4 and <= 21;
    }

    public static bool LoopThatWaitsForTasksTakesFewThreads()
    {
        var watch = Stopwatch.StartNew();
        Parallel.For(0, 200, _ => Task.Delay(10).Wait());
        return watch.ElapsedMilliseconds >= 80;
    }

    public static bool LoopGetsItsDegreeOfParallelism()
    {
        var watch = Stopwatch.StartNew();
        Parallel.For(0, 32, new ParallelOptions { MaxDegreeOfParallelism = 32 }, _ => Thread.Sleep(400));
        return watch.ElapsedMilliseconds < 1500;
    }

    public static void BlockedLoopGrows()
    {
        using var barrier = new Barrier(12);
        Parallel.For(0, barrier.ParticipantCount, _ => barrier.SignalAndWait());
    }

    /// <summary>Neither inner loops nor continuations wait for the pool's starvation time.</summary>
    public static bool BlockedLoopLeavesRoom()
    {
        var watch = Stopwatch.StartNew();
        Parallel.For(0, 10, _ => Parallel.For(0, 10, _ => Task.Run(() => Task.Delay(1)).Wait()));
        return watch.ElapsedMilliseconds < 400;
    }

    /// <summary>The workers occupy the pool until the last has begun.</summary>
    public static void StarvedPoolGrows()
    {
        const int Workers = 17;
        var begun = 0;
        Task.WaitAll(Enumerable.Range(0, Workers).Select(worker => Task.Run(() =>
        {
            Interlocked.Increment(ref begun);
            while (begun < Workers)
                _ = Environment.TickCount64;
        })));
    }

    public static bool NewThreadHasOwnStatics()
    {
        string? seen = null;
        Begin(() => _tenant = "first").Join();
        Begin(() => seen = _tenant).Join();
        return seen is null;
    }

    public static bool JoinedThreadIsGone() => Enumerable.Range(0, 30).All(_ =>
    {
        using var mutex = new Mutex();
        var thread = Begin(() => mutex.WaitOne());
        thread.Join();
        return !thread.IsAlive && IsAbandoned(mutex, 0);
    });

    public static bool AbandonedMutexWakes()
    {
        using var mutex = new Mutex();
        Begin(() =>
        {
            mutex.WaitOne();
            Thread.Sleep(200);
        });
        Thread.Sleep(100);
        return IsAbandoned(mutex, Timeout.Infinite);
    }

    public static void ThreadGoesToBackground() => new Thread(() =>
    {
        Thread.Sleep(100);
        Thread.CurrentThread.IsBackground = true;
        Thread.Sleep(Timeout.Infinite);
    }).Start();

    public static void SignalsReleaseWaiters()
    {
        using var auto = new AutoResetEvent(false);
        using var manual = new ManualResetEvent(false);
        var waiters = Array.ConvertAll<WaitHandle, Thread>([auto, auto, manual], each => Begin(() => each.WaitOne()));
        Thread.Sleep(100);
        auto.Set();
        auto.Set();
        manual.Set();
        manual.Reset();
        Array.ForEach(waiters, waiter => waiter.Join());
    }

    public static bool WaitsFollowClock()
    {
        using var never = new ManualResetEvent(false);
        using var listener = Listen(0);
        Action[] waits =
        [
            () => Thread.Sleep(1000), () => never.WaitOne(1000), () => Thread.CurrentThread.Join(1000),
            () => listener.Poll(TimeSpan.FromSeconds(1), SelectMode.SelectRead),
        ];
        return Enumerable.Repeat(waits, 4).SelectMany(round => round).All(wait =>
        {
            var watch = Stopwatch.StartNew();
            wait();
            return watch.ElapsedMilliseconds >= 1000;
        });
    }

    public static bool PortZeroIsFree()
    {
        using var first = Listen(0);
        using var next = Listen(PortOf(first) + 1);
        using var third = Listen(0);
        return PortOf(third) != PortOf(next);

        static int PortOf(Socket socket) => ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    public static Task<bool> LazyFactoryRunsOnceAsync() => Bugs.RaceAsync(() =>
    {
        var seen = new ConcurrentDictionary<int, Lazy<bool>>();
        return () =>
        {
            var hasCreated = false;
            return seen.GetOrAdd(1, _ => new Lazy<bool>(() => hasCreated = true)).Value && hasCreated;
        };
    });

    public static bool NewFilesHaveTheTimeOfTheirHost()
    {
        Thread.Sleep(TimeSpan.FromSeconds(30));
        string[] paths = [Directory.CreateTempSubdirectory().FullName, Path.GetTempFileName(), Path.GetTempPath()];
        return paths.All(path => (DateTime.UtcNow - File.GetLastWriteTimeUtc(path)).Duration().TotalSeconds < 1);
    }

    public static void DropsException()
    {
        _ = Task.Run(() => throw new IOException("harmless"));
        Thread.Sleep(100);
    }

    private static Socket Listen(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
        socket.Listen();
        return socket;
    }

    private static bool IsAbandoned(Mutex mutex, int milliseconds)
    {
        try
        {
            mutex.WaitOne(milliseconds);
            return false;
        }
        catch (AbandonedMutexException)
        {
            mutex.ReleaseMutex();
            return true;
        }
    }
}
