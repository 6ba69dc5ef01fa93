using Microsoft.Extensions.Logging;
using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Loops that the simulator pauses now and then, although they never really wait.</summary>
internal static class Loops
{
    private static readonly CancellationTokenSource _stop = new();

    public static void ChecksToken()
    {
        while (!_stop.IsCancellationRequested)
            _ = int.TryParse("two", out _);
    }

    public static void Logs()
    {
        using var factory = LoggerFactory.Create(logging => logging.AddConsole());
        var log = factory.CreateLogger("worker");
        while (true)
            log.Log(LogLevel.Information, default, "trying again", null, (text, _) => text);
    }

    public static void SharesLock()
    {
        Begin(Work);
        Work();

        static void Work()
        {
            while (true)
            {
                lock (_stop)
                    Thread.Yield();
                Thread.Yield();
            }
        }
    }

    /// <summary>The process ends, and the loop swallows the exception that should end its thread.</summary>
    public static void OutlivesProcess()
    {
        Begin(() =>
        {
            while (true)
                Show(ChecksTokenSlowly);
        });
        Thread.Sleep(1);

        static void ChecksTokenSlowly()
        {
            while (!_stop.IsCancellationRequested)
                _ = Guid.Empty.ToString("X");
        }
    }

    /// <summary>This one is correct. It computes for some seconds in all, but waits between its jobs.</summary>
    public static void RestsBetweenJobs()
    {
        for (var job = 0; job < 400; job++)
        {
            for (var round = 0; round < 200_000 && !_stop.IsCancellationRequested; round++)
                _ = int.TryParse("two", out _);
            Thread.Sleep(1);
        }
    }
}
