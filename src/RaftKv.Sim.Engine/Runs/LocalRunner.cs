using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Runs schedules on the current thread.</summary>
/// <param name="scheduleOf">Returns the schedule of a seed or a variant.</param>
internal sealed class LocalRunner(Func<ulong, Schedule> scheduleOf) : ISeedRunner
{
    private readonly EscapeDetector _escapes = new();

    public SeedResult Run(ulong seed) => scheduleOf(seed).Run(escapes: _escapes) with { Seed = seed };

    public void Dispose() => _escapes.Dispose();
}
