using System.Globalization;
using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints the results of the members of <see cref="Thread"/>.</summary>
internal static class ThreadMembers
{
    public static void Print()
    {
        Show(() => Describe(Thread.CurrentThread));
        Show(() => Task.Run(() => Describe(Thread.CurrentThread)).Result);
        Lifetime();
        Interrupts();
        Settings();
        Slots();
        Remnants();
    }

    private static string Describe(Thread thread) =>
        $"{thread.ThreadState} {thread.IsAlive} {thread.IsBackground} {thread.IsThreadPoolThread} {thread.Name}";

    private static void Lifetime()
    {
        using var end = new ManualResetEvent(false);
        var thread = new Thread(() => end.WaitOne()) { Name = "worker" };
        Show(() => Describe(thread));
        Show(() => thread.Join(0));
        Show(() => thread.Start("argument"));
        thread.UnsafeStart();
        Show(() => thread.Start());
        SpinWait.SpinUntil(() => thread.ThreadState == ThreadState.WaitSleepJoin);
        thread.IsBackground = true;
        Show(() => Describe(thread));
        Show(() => (thread.Join(0), thread.Join(TimeSpan.FromMilliseconds(2))));
        Show(() => thread.Join(-2));
        Show(() => thread.GetHashCode() == thread.ManagedThreadId);
        end.Set();
        thread.Join();
        Show(() => (thread.ThreadState, thread.IsAlive));
        Show(() => thread.Start());
        Show(thread.Interrupt);
        Show(() => thread.Join(0));
        Show(() => Thread.CurrentThread.Join(1));
        Show(() => Thread.Sleep(-2));
    }

    private static void Interrupts()
    {
        var main = Thread.CurrentThread;
        ShowInterrupted(() => Thread.Sleep(Timeout.Infinite));
        ShowInterrupted(new TaskCompletionSource().Task.Wait);
        main.Interrupt();
        _ = Thread.Yield();
        Thread.SpinWait(10);
        Show(() => main.Join(1));
        Show(() => Thread.Sleep(0));
        Show(() => Thread.Sleep(1));
        var unstarted = new Thread(() => Show(() => Thread.Sleep(Timeout.Infinite)));
        unstarted.Interrupt();
        unstarted.Start();
        unstarted.Join();
    }

    private static void Settings()
    {
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        var thread = new Thread(() => Show(() => ReferenceEquals(CultureInfo.CurrentUICulture, culture)))
        {
            CurrentCulture = culture,
            CurrentUICulture = culture,
            Priority = ThreadPriority.Lowest,
        };
        Show(() => (thread.Priority, thread.ExecutionContext is null, Thread.CurrentPrincipal));
        Show(() => thread.CurrentCulture);
        Show(() => (thread.ApartmentState, thread.GetApartmentState()));
        Show(() => thread.TrySetApartmentState(ApartmentState.STA));
        Show(() => thread.SetApartmentState(ApartmentState.STA));
        thread.Start();
        thread.Join();
    }

    private static void Slots()
    {
        var slot = Thread.AllocateDataSlot();
        Thread.SetData(slot, "main");
        Show(() => Thread.GetData(slot));
        Begin(() => Show(() => Thread.GetData(slot))).Join();
        Show(() => Thread.AllocateNamedDataSlot("tenant") == Thread.GetNamedDataSlot("tenant"));
        Show(() => Thread.AllocateNamedDataSlot("tenant"));
        Thread.FreeNamedDataSlot("tenant");
        Show(() => Thread.AllocateNamedDataSlot("tenant"));
    }

    /// <summary>The members that remain from the .NET Framework.</summary>
    private static void Remnants()
    {
        var (thread, number) = (Thread.CurrentThread, 0);
        Show(() => thread.Abort());
        Show(Thread.ResetAbort);
        Show(thread.Suspend);
        Show(thread.Resume);
        Show(() => thread.GetCompressedStack());
        Show(() => thread.SetCompressedStack(CompressedStack.Capture()));
        Show(thread.DisableComObjectEagerCleanup);
        Show(Thread.BeginCriticalRegion);
        Show(Thread.EndCriticalRegion);
        Show(Thread.BeginThreadAffinity);
        Show(Thread.EndThreadAffinity);
        Show(Thread.MemoryBarrier);
        Show(() => Thread.GetDomain().Id == Thread.GetDomainID());
        Thread.VolatileWrite(ref number, 7);
        Show(() => Thread.VolatileRead(ref number));
    }
}
