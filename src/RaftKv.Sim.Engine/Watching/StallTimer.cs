using System.Diagnostics;
using System.Runtime;

namespace RaftKv.Sim;

/// <summary>
/// Measures for how long a run has made no progress. It adds up polls instead of reading a clock, so that a suspended
/// process loses no time. Time in a debugger or in the JIT compiler does not count either.
/// </summary>
internal sealed class StallTimer
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    public static readonly TimeSpan CpuAfterSignal = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _waitAfterSignal = TimeSpan.FromSeconds(10);

    private long? _progress;
    private TimeSpan _processCpu;
    private TimeSpan _compilationTime;
    private TimeSpan _waitedForCompiler;

    /// <summary>The CPU time of the run since its last progress.</summary>
    public TimeSpan Cpu { get; private set; }

    /// <summary>The CPU time between the last two polls, with or without progress.</summary>
    public TimeSpan LastCpu { get; private set; }

    /// <summary>The time of the polls since the last progress.</summary>
    public TimeSpan Waited { get; private set; }

    /// <summary>Whether a command that has got a signal should wait no longer.</summary>
    public bool OutlastsSignal => Cpu >= CpuAfterSignal || Waited - _waitedForCompiler >= _waitAfterSignal;

    /// <summary>Call this after each <see cref="PollInterval"/>.</summary>
    /// <param name="progress">A number that changes while the run advances.</param>
    /// <param name="runs">The runs that share the CPU time of this process. .NET tells no thread's own time.</param>
    public void Poll(long progress, int runs = 1)
    {
        // The start of a large program is one long callback, in which the runtime mostly compiles.
        var compilationTime = JitInfo.GetCompilationTime();
        if (compilationTime > _compilationTime)
            _waitedForCompiler += PollInterval;
        _compilationTime = compilationTime;
        if (Debugger.IsAttached)
            Restart();
        Poll(progress, runs, Environment.CpuUsage.TotalTime - compilationTime);
    }

    /// <summary>The same, with a given CPU time of the process.</summary>
    public void Poll(long progress, int runs, TimeSpan processCpu)
    {
        var share = (processCpu - _processCpu) / Math.Max(runs, 1);
        _processCpu = processCpu;
        LastCpu = TimeSpan.FromTicks(Math.Clamp(share.Ticks, 0, PollInterval.Ticks));
        if (progress != _progress)
        {
            Restart();
            _progress = progress;
            return;
        }

        Cpu += LastCpu;
        Waited += PollInterval;
    }

    public void Restart()
    {
        _progress = null;
        _waitedForCompiler = TimeSpan.Zero;
        Cpu = TimeSpan.Zero;
        Waited = TimeSpan.Zero;
    }
}
