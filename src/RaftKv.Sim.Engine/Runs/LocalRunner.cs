using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Runs schedules in this process.</summary>
/// <param name="scheduleOf">Returns the schedule of a seed or a variant.</param>
internal sealed class LocalRunner(Func<ulong, Schedule> scheduleOf) : ISeedRunner
{
    private readonly EscapeDetector _escapes = new();

    public SeedResult Run(ulong seed)
    {
        var schedule = scheduleOf(seed);
        var result = schedule.Run(escapes: _escapes) with { Seed = seed };
        if (result.Verdict != SeedVerdict.Passed || !schedule.Scenario.IsReplayed(seed))
            return result;
        var traced = schedule.Run(TextWriter.Null, _escapes);
        return traced.TraceHash == result.TraceHash
            ? result
            : SeedResult.Broken(seed, $"the seed runs differently with a trace: {traced.Violation ?? "it passes"}");
    }

    public void Dispose() => _escapes.Dispose();
}
