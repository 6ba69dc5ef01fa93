using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Commands;

/// <summary>
/// Keeps the seeds that have reached the rarest situations, and derives new schedules from them. A variant has the
/// cluster, the operations and the faults of its seed, but other delays and time-outs.
/// </summary>
internal sealed class Steering
{
    private const int MostTargets = 5;

    private readonly (Situation Situation, ulong[] Seeds)[] _targets;

    /// <param name="reached">Each situation that each seed has reached, in any order.</param>
    public Steering(IEnumerable<(Situation Situation, ulong Seed)> reached) => _targets =
    [
        .. reached.GroupBy(each => each.Situation, each => each.Seed)
            .OrderBy(seeds => seeds.Count()).ThenBy(seeds => seeds.Key).Take(MostTargets)
            .Select(seeds => (seeds.Key, seeds.Order().ToArray())),
    ];

    /// <summary>The rarest situations. Each gets the same number of variants.</summary>
    public IEnumerable<Situation> Targets => _targets.Select(target => target.Situation);

    /// <summary>Returns a variant.</summary>
    /// <param name="number">Its number; not 0.</param>
    public Schedule Variant(ulong number)
    {
        var (round, target) = Math.DivRem(number, (ulong)_targets.Length);
        var seeds = _targets[target].Seeds;
        return Schedule.Of(seeds[round % (ulong)seeds.Length]) with { Noise = number };
    }
}
