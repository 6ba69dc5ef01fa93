using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Labs.Simulation;

namespace Labs.Commands;

/// <summary>
/// Notices a call of the student's code that does not return. It judges by the CPU time of the process, so that a busy
/// machine causes no false alarm.
/// </summary>
internal sealed class Watchdog : ICallObserver, IDisposable
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The time after which a call counts as stuck although it uses no CPU.</summary>
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(60);

    private readonly ThreadLocal<StrongBox<Call?>> _calls = new(() => new(), trackAllValues: true);

    /// <summary>The time that a call may take, both on the clock and on the CPU.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromSeconds(4);

    public static string Describe(Call stuck) =>
        $"Each of your methods returns: One has run for seconds. Look for an endless loop.\nThe event: {stuck}\n"
        + $"The run ends here (at {stuck.At.TotalSeconds:F6} s of seed {stuck.Seed})";

    public void Begins(Call call) => Volatile.Write(ref _calls.Value!.Value, call);

    public void Ends() => Volatile.Write(ref _calls.Value!.Value, null);

    /// <summary>Runs simulations on another thread, until they end or a call is stuck.</summary>
    /// <returns>The stuck call; null if the work has ended.</returns>
    public Call? Run(Action work)
    {
        ExceptionDispatchInfo? problem = null;
        var thread = new Thread(() => problem = Try(work)) { IsBackground = true };
        thread.Start();
        var seen = new Dictionary<Call, Sighting>(ReferenceEqualityComparer.Instance);
        while (!thread.Join(_pollInterval))
        {
            var earlier = seen;
            seen = new(ReferenceEqualityComparer.Instance);
            foreach (var call in _calls.Values.Select(box => Volatile.Read(ref box.Value)).OfType<Call>())
            {
                seen[call] = earlier.GetValueOrDefault(call) ?? new Sighting(Environment.CpuUsage.TotalTime);
                seen[call].Watched += _pollInterval;
                if (IsStuck(seen[call]))
                    return call;
            }
        }

        problem?.Throw();
        return null;
    }

    public void Dispose()
    {
        // A stuck call may still return, and then it needs its slot.
        if (_calls.Values.All(box => box.Value is null))
            _calls.Dispose();
    }

    private static ExceptionDispatchInfo? Try(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception problem)
        {
            return ExceptionDispatchInfo.Capture(problem);
        }
    }

    private bool IsStuck(Sighting sighting)
    {
        var cpu = Environment.CpuUsage.TotalTime - sighting.FirstCpu;
        return !Debugger.IsAttached && ((sighting.Watched > Limit && cpu > Limit) || sighting.Watched > _longestWait);
    }

    /// <summary>A running call. Polls measure its time, so a suspended process adds nothing to it.</summary>
    private sealed record Sighting(TimeSpan FirstCpu)
    {
        public TimeSpan Watched { get; set; }
    }
}
