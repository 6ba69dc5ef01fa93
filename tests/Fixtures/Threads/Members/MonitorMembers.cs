using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints the results of the members of <see cref="Monitor"/>.</summary>
internal static class MonitorMembers
{
    private static readonly object _gate = new();

    public static void Print()
    {
        Show(() => Monitor.Enter(null!));
        Show(() => Monitor.Wait(null!));
        Show(() => Monitor.Exit(_gate));
        Show(() => Monitor.Wait(_gate));
        Show(() => Monitor.Pulse(_gate));
        Show(() => Monitor.PulseAll(_gate));
        Show(() => Monitor.TryEnter(_gate, -2));
        lock (_gate)
        {
            Show(() => Monitor.Wait(_gate, -2));
            Show(() => (Monitor.Wait(_gate, 0), Monitor.Wait(_gate, 1), Monitor.IsEntered(_gate)));
            Begin(() => Show(() => (Monitor.TryEnter(_gate), Monitor.TryEnter(_gate, 1)))).Join();
            ShowInterrupted(() => Monitor.Enter(_gate));
        }

        ShowInterrupted(AwaitPulse);
        Thread[] waiters = [BeginWait(AwaitPulse), BeginWait(AwaitPulse), BeginWait(AwaitPulse)];
        lock (_gate)
            Monitor.Pulse(_gate);
        waiters[0].Join();
        Show(() => waiters.Count(waiter => waiter.IsAlive));
        foreach (var waiter in waiters)
        {
            while (!waiter.Join(1))
            {
                lock (_gate)
                    Monitor.PulseAll(_gate);
            }
        }
    }

    private static void AwaitPulse()
    {
        lock (_gate)
        {
            lock (_gate)
                Monitor.Wait(_gate);
        }
    }
}
