using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints the results of the members of events, semaphores and mutexes.</summary>
internal static class HandleMembers
{
    public static void Print()
    {
        Events();
        Semaphores();
        Mutexes();
        Names();
    }

    private static void Events()
    {
        using var auto = new AutoResetEvent(true);
        using var manual = new ManualResetEvent(true);
        Show(() => (auto.WaitOne(0), auto.WaitOne(1), manual.WaitOne(0), manual.WaitOne()));
        Show(() => (WaitHandle.WaitAny([auto, manual]), WaitHandle.WaitAll([auto, manual], 1)));
        Show(() => (manual.Reset(), WaitHandle.WaitAny([auto, manual], 1)));
        Show(() => WaitHandle.WaitAll([auto, auto], 0));
        Show(() => auto.WaitOne(-2));
        ShowInterrupted(() => auto.WaitOne());
        ShowInterrupted(() => WaitHandle.WaitAll([auto, manual]));
        var waiter = BeginWait(() => Show(() => WaitHandle.WaitAny([manual, auto])));
        auto.Set();
        waiter.Join();
        Show(() => auto.WaitOne(0));
        Show(() => auto.Handle == auto.SafeWaitHandle.DangerousGetHandle());
        auto.Close();
        manual.Dispose();
        Show(() => auto.Set());
        Show(() => manual.WaitOne());
    }

    private static void Semaphores()
    {
        using var slots = new Semaphore(0, 3);
        Thread[] waiters = [BeginWait(() => slots.WaitOne()), BeginWait(() => slots.WaitOne())];
        Show(() => slots.Release(3));
        Array.ForEach(waiters, waiter => waiter.Join());
        Show(() => slots.Release());
        Show(() => slots.Release(2));
    }

    private static void Mutexes()
    {
        using var mutex = new Mutex(initiallyOwned: true);
        using var ready = new ManualResetEvent(false);
        Begin(() => Show(mutex.ReleaseMutex)).Join();
        Begin(() => Show(() => mutex.WaitOne(1))).Join();
        var heir = BeginWait(() => Show(() => WaitHandle.WaitAll([mutex, ready])));
        ready.Set();
        mutex.ReleaseMutex();
        heir.Join();
        Show(() => mutex.WaitOne());
        Show(mutex.ReleaseMutex);
        Show(mutex.ReleaseMutex);
    }

    private static void Names()
    {
        var name = $"raftkv-{Guid.NewGuid():N}";
        Show(() => EventWaitHandle.OpenExisting(name));
        Show(() => EventWaitHandle.TryOpenExisting(name, out _));
        Show(() => Semaphore.OpenExisting(name));
        Show(() => Semaphore.TryOpenExisting(name, out _));
        Show(() => Mutex.OpenExisting(name));
        Show(() => Mutex.OpenExisting(""));
        for (var round = 0; round < 2; round++)
        {
            using var first = new Mutex(true, name, out var isNew);
            using var second = Mutex.OpenExisting($@"Local\{name}");
            Show(() => isNew);
            Show(second.ReleaseMutex);
        }

        Show(() => Mutex.TryOpenExisting(name, out _));
    }
}
