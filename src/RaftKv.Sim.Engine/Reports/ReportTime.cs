using System.Diagnostics;

namespace RaftKv.Sim.Reports;

/// <summary>The one time limit of a report. Each step may use a share of the time that is left.</summary>
/// <param name="limit">The limit. A run that has begun is completed, so the report takes a few runs longer.</param>
/// <param name="isInterrupted">Whether the user wants the report at once; null: never.</param>
internal sealed class ReportTime(TimeSpan limit, Func<bool>? isInterrupted = null)
{
    private readonly long _began = Stopwatch.GetTimestamp();

    /// <summary>Begins a step.</summary>
    /// <returns>A function that tells whether the step must stop.</returns>
    public Func<bool> BeginStep(double share)
    {
        var used = Stopwatch.GetElapsedTime(_began);
        var end = used + ((limit - used) * share);
        return () => Stopwatch.GetElapsedTime(_began) >= end || isInterrupted?.Invoke() == true;
    }
}
