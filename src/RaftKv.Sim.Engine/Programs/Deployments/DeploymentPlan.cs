using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The steps of a deployment. All are drawn at once, so the others stay if a reduction removes one.</summary>
/// <param name="Begin">The time of the migration. All times count from the first request.</param>
/// <param name="Steps">The replacements, in their order.</param>
internal sealed record DeploymentPlan(TimeSpan Begin, IReadOnlyList<DeploymentPlan.Step> Steps)
{
    /// <param name="choose">The seed's random choices.</param>
    /// <param name="copies">The number of copies.</param>
    /// <param name="duration">The time of the faults, for most of which a client is expected to work.</param>
    /// <param name="rollsBack">Whether the copies return to the previous build.</param>
    /// <param name="isCalm">Whether the seed judges requests. It then goes straight through all stages.</param>
    public static DeploymentPlan Draw(IDecisions choose, int copies, TimeSpan duration, bool rollsBack, bool isCalm)
    {
        var isAborted = rollsBack && !isCalm && choose.Choose("aborted", 4) == 0;
        var upgraded = isAborted ? 1 + choose.Choose("upgraded copies", copies) : copies;
        var forward = Shuffle(Enumerable.Range(0, copies))[..upgraded];
        int[] order = rollsBack ? [.. forward, .. Shuffle(forward)] : forward;

        // A fault seldom hits the few seconds in which both builds serve. A canary makes them last.
        var hasCanary = !isCalm && choose.Choose("canary", 3) == 0;
        var longestPause = duration / (hasCanary ? 6 : 2) / (order.Length + 1);
        var begin = DrawPause();
        var at = begin;
        List<Step> steps = [];
        foreach (var (index, copy) in order.Index())
        {
            var pause = DrawPause();
            at += hasCanary && index == 1 ? duration * 0.6 : pause;
            steps.Add(new Step(copy, index < upgraded ? BuildAge.New : BuildAge.Previous, at, pause / 2));
            at += ProgramHost.RestartDelay;
        }

        return new DeploymentPlan(begin, steps);

        TimeSpan DrawPause() => choose.Between("pause", longestPause / 3, longestPause);

        int[] Shuffle(IEnumerable<int> all) => [.. all.OrderBy(_ => choose.Bits("order"))];
    }

    /// <summary>Returns the time for which the steps can pause, and still end while a usual client works.</summary>
    public TimeSpan SpareTime(TimeSpan duration)
    {
        var spare = (duration * 0.8) - Steps[^1].At - ProgramHost.RestartDelay;
        return spare > TimeSpan.Zero ? spare : TimeSpan.Zero;
    }

    /// <summary>The replacement of one copy.</summary>
    /// <param name="Copy">The index of the copy.</param>
    /// <param name="Build">The build that it gets.</param>
    /// <param name="At">The earliest time.</param>
    /// <param name="LeastPause">The time after the end of the step before, if that is late.</param>
    internal sealed record Step(int Copy, BuildAge Build, TimeSpan At, TimeSpan LeastPause);
}
