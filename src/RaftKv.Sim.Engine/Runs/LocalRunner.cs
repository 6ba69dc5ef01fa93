using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Runs schedules in this process.</summary>
/// <param name="scheduleOf">Returns the schedule of a seed or a variant.</param>
internal sealed class LocalRunner(Func<ulong, Schedule> scheduleOf) : ISeedRunner
{
    private readonly EscapeDetector _escapes = new();

    /// <summary>Chooses the seeds that run again, besides those that the scenario chooses.</summary>
    public Func<ulong, bool> AlsoRepeats { get; init; } = _ => false;

    public SeedResult Run(ulong seed)
    {
        var schedule = scheduleOf(seed);
        var result = schedule.Run(escapes: _escapes) with { Seed = seed };
        return result.Verdict == SeedVerdict.Passed && (schedule.Scenario.IsReplayed(seed) || AlsoRepeats(seed))
            ? RepeatedSeeds.Check(schedule, result, _escapes)
            : result;
    }

    public void Dispose() => _escapes.Dispose();
}
