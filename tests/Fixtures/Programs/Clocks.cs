using System.Diagnostics;
using System.Reflection;

namespace RaftKv.Programs;

/// <summary>Measures how long it sleeps, with the wall clock or with a stopwatch.</summary>
internal static class Clocks
{
    public static async Task<int> RunAsync(bool usesWallClock)
    {
        for (var i = 0; i < 100; i++)
        {
            var (wall, watch) = (DateTime.UtcNow, Stopwatch.StartNew());
            await Task.Delay(100);
            var measured = usesWallClock ? DateTime.UtcNow - wall : watch.Elapsed;
            if (measured < TimeSpan.Zero || measured > TimeSpan.FromMinutes(1))
                throw new InvalidOperationException($"0.1 s took {measured}");
        }

        return 0;
    }

    /// <summary>Fails if the finalizer of an unreachable timer stops it.</summary>
    public static async Task<int> ForgetTimerAsync()
    {
        var hasFired = false;
        await Task.Run(() => GC.KeepAlive(new Timer(_ => hasFired = true, null, 100, Timeout.Infinite)));
        GC.Collect();
        GC.WaitForPendingFinalizers();
        await Task.Delay(200);
        return hasFired ? 0 : 1;
    }

    /// <summary>Gets a signal shortly before its time-out, and fails if the next sleep ends early.</summary>
    public static int SleepAfterSignal()
    {
        using var signal = new AutoResetEvent(false);
        for (var round = 0; round < 100; round++)
        {
            _ = Task.Run(() =>
            {
                Thread.Sleep(100);
                signal.Set();
            });
            signal.WaitOne(110);
            var began = Environment.TickCount64;
            Thread.Sleep(50);
            if (Environment.TickCount64 - began < 50)
                return 1;
        }

        return 0;
    }

    /// <summary>Prints the times that the runtime's timer queue starts with.</summary>
    public static void PrintTimerQueue()
    {
        const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic;
        var type = Type.GetType("System.Threading.TimerQueue")!;
        var queues = (Array)type.GetProperty("Instances", Any | BindingFlags.Static)!.GetValue(null)!;
        foreach (var time in type.GetFields(Any | BindingFlags.Instance).Where(each => each.FieldType == typeof(long)))
            Console.WriteLine($"{time.Name} {time.GetValue(queues.GetValue(0))}");
    }
}
