using System.Collections.Concurrent;
using System.Threading.Channels;
using Microsoft.Extensions.Caching.Memory;

namespace RaftKv.Threads;

/// <summary>Programs with a race. Each returns false when it shows.</summary>
internal static class Bugs
{
    public static async Task<bool> ParallelDepositsAsync()
    {
        var balance = 0;
        await Parallel.ForEachAsync(Enumerable.Range(0, 10), async (_, stop) =>
        {
            var read = balance;
            await Task.Delay(1, stop);
            balance = read + 1;
        });
        return balance == 10;
    }

    public static bool ParallelQuery()
    {
        var balance = 0;
        ParallelEnumerable.Range(0, 10).ForAll(_ =>
        {
            var read = balance;
            Thread.Sleep(1);
            balance = read + 1;
        });
        return balance == 10;
    }

    public static async Task<bool> MutexInMainAsync()
    {
        using var mutex = new Mutex(initiallyOwned: true);
        await Task.Delay(100);
        return mutex.WaitOne(0);
    }

    public static async Task<bool> LockAcrossAwaitAsync()
    {
        await Task.Yield();
        using var gate = new ReaderWriterLockSlim();
        for (var round = 0; round < 50; round++)
        {
            gate.EnterWriteLock();
            await Task.Delay(1);
            if (!gate.IsWriteLockHeld)
                return false;
            gate.ExitWriteLock();
        }

        return true;
    }

    public static Task<bool> ReadThenWriteLockAsync() => RaceAsync(() =>
    {
        var (gate, isTaken) = (new ReaderWriterLockSlim(), false);
        return () =>
        {
            gate.EnterReadLock();
            var isFree = !isTaken;
            gate.ExitReadLock();
            gate.EnterWriteLock();
            isTaken = true;
            gate.ExitWriteLock();
            return isFree;
        };
    });

    public static Task<bool> DictionaryInterfaceAsync() => RaceAsync(() =>
    {
        IDictionary<int, bool> seen = new ConcurrentDictionary<int, bool>();
        return () => !seen.ContainsKey(1) && (seen[1] = true);
    });

    /// <summary>One branch of the argument jumps straight to the call of the collection.</summary>
    public static Task<bool> ConditionalArgumentAsync() => RaceAsync(() =>
    {
        var stock = new ConcurrentDictionary<int, int> { [1] = 1 };
        return () =>
        {
            var left = stock[1];
            stock[1] = left == 0 ? 0 : left - 1;
            return left > 0;
        };
    });

    public static Task<bool> FactoryAsync() => RaceAsync(() =>
    {
        var seen = new ConcurrentDictionary<int, bool>();
        return () =>
        {
            var hasCreated = false;
            seen.GetOrAdd(1, _ => hasCreated = true);
            return hasCreated;
        };
    });

    public static Task<bool> CacheAsync() => RaceAsync(() =>
    {
        IMemoryCache seen = new MemoryCache(new MemoryCacheOptions());
        return () => !seen.TryGetValue("order", out _) && seen.Set("order", true);
    });

    public static Task<bool> ChannelAsync() => RaceAsync(() =>
    {
        var orders = Channel.CreateUnbounded<int>();
        return () => orders.Reader.Count == 0 && orders.Writer.TryWrite(1);
    });

    public static async Task<bool> AppendsAsync()
    {
        var file = Path.GetTempFileName();
        for (var round = 0; round < 50; round++)
            await Task.WhenAll(Task.Run(Append), Task.Run(Append));
        return new FileInfo(file).Length == 100;

        void Append() => File.AppendAllText(file, "x");
    }

    /// <summary>Lets two callers check and then act. Only one may win.</summary>
    public static async Task<bool> RaceAsync(Func<Func<bool>> create)
    {
        for (var round = 0; round < 100; round++)
        {
            var tryToWin = create();
            if (await Task.WhenAll(Task.Run(tryToWin), Task.Run(tryToWin)) is [true, true])
                return false;
        }

        return true;
    }
}
