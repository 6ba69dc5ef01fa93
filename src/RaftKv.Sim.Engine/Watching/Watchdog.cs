using System.Runtime.ExceptionServices;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Runs code on a thread of its own, so that the caller can give it up if it never ends.</summary>
/// <remarks>
/// A stuck thread is left behind. An abort that passes through the continuation of a task can end the process, so only
/// the workers of compiled programs use one (<see cref="Programs.ProgramWatchdog"/>).
/// </remarks>
internal sealed record Watchdog
{
    /// <summary>No event of RaftKv's own code takes so much CPU time.</summary>
    public static readonly TimeSpan LongEvent = TimeSpan.FromSeconds(30);

    private const int StackBytes = 16 * 1024 * 1024;

    /// <summary>A user's code and the check of a history may be slow, and get so many times as long.</summary>
    private const int SlowFactor = 10;

    /// <summary>Code that uses no CPU, for example in a deadlock, gets so many times as long.</summary>
    private const int WaitFactor = 15;

    private static int _threads;

    /// <inheritdoc cref="Scenario.CpuLimit"/>
    public TimeSpan? CpuLimit
    {
        get;
        init => field = value <= TimeSpan.Zero
            ? throw new ArgumentOutOfRangeException(nameof(value), value, "The CPU limit must be positive.")
            : value;
    }

    /// <summary>The member with which a user raises the limit, for messages; null: there is none.</summary>
    public string? LimitSetting { get; init; }

    /// <summary>The CPU time after which a run is named.</summary>
    public TimeSpan WarnsAfter { get; init; } = LongEvent;

    public Action<string> Warn { get; init; } = UserTerminal.WriteLine;

    /// <summary>Runs code, and throws what it throws.</summary>
    /// <param name="name">The name of the run, such as "seed 7".</param>
    /// <param name="locate">Says where the code stands. It is called while the code runs.</param>
    /// <param name="code">The code.</param>
    /// <exception cref="StuckException">The code makes no progress.</exception>
    public void Run(string name, Func<RunPlace> locate, Action code)
    {
        ExceptionDispatchInfo? problem = null;
        var probed = CodeProbes.ForAnotherThread(code);
        var thread = new Thread(() => problem = Try(name, probed), StackBytes) { IsBackground = true };
        thread.Start();
        var stall = new StallTimer();
        var hasWarned = false;
        while (!thread.Join(StallTimer.PollInterval))
        {
            var place = locate();
            stall.Poll(place.Progress, Volatile.Read(ref _threads));
            if (VerdictOn(stall, place) is { } verdict)
                throw new StuckException(name, place, verdict, $"{Describe(stall, place)}. {Advice(verdict)}");
            if (hasWarned || !Exceeds(stall, WarnsAfter))
                continue;
            hasWarned = true;
            Warn($"warning: {name} may be stuck: {Describe(stall, place)}");
        }

        problem?.Throw();
    }

    private static ExceptionDispatchInfo? Try(string name, Action code)
    {
        Interlocked.Increment(ref _threads);
        try
        {
            NamedFrame.Run(name, code);
            return null;
        }
        catch (Exception problem)
        {
            return ExceptionDispatchInfo.Capture(problem);
        }
        finally
        {
            Interlocked.Decrement(ref _threads);
        }
    }

    private SeedVerdict? VerdictOn(StallTimer stall, RunPlace place)
    {
        var mayBeSlow = CpuLimit is null ? !CommandDeadline.HasPassed : place.IsBetweenEvents;
        if (Exceeds(stall, CpuLimit ?? WarnsAfter, mayBeSlow ? SlowFactor : 1))
            return SeedVerdict.Failed;
        return Interruption.Token.IsCancellationRequested && stall.OutlastsSignal ? SeedVerdict.Undecided : null;
    }

    private static bool Exceeds(StallTimer stall, TimeSpan limit, int factor = 1) =>
        stall.Cpu / factor >= limit || stall.Waited / factor / WaitFactor >= limit;

    private static string Describe(StallTimer stall, RunPlace place) =>
        $"{place.Text} has not ended after {Rounded(stall.Waited)}, with {Rounded(stall.Cpu)} of CPU time";

    private static string Rounded(TimeSpan time) =>
        Seconds.Duration(TimeSpan.FromSeconds(Math.Round(time.TotalSeconds)));

    private string Advice(SeedVerdict verdict) =>
        verdict == SeedVerdict.Undecided ? "After a signal, the command waits no longer."
        : LimitSetting is null ? "Look for an endless loop."
        : $"Look for an endless loop. If the code needs longer, use {LimitSetting}.";
}
