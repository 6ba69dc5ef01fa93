using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary>
/// Keeps the runs that have reached rare targets, and derives variants from them. A target is a situation or a place in
/// the code. A variant that reaches something rare is kept, too, so the search goes on from there.
/// </summary>
/// <remarks>
/// Variants come in rounds. A round is planned when all earlier runs have ended, so the same seeds give the same
/// variants with any number of threads.
/// </remarks>
/// <param name="places">The number of places. These are the first targets.</param>
/// <param name="situations">The number of situations. These targets follow the places.</param>
/// <param name="variantsPerRound">The number of variants that are planned together.</param>
internal sealed class Steering(int places, int situations, int variantsPerRound = 100)
{
    private const int KeptPerTarget = 8;
    private const int VariantsPerTarget = 4;

    private readonly object _gate = new();
    private readonly Target[] _targets = [.. Enumerable.Range(0, places + situations).Select(_ => new Target())];
    private readonly List<Schedule> _variants = [];
    private int _endedVariants;

    /// <summary>The number of seeds and of variants that have reached a target.</summary>
    public (int Seeds, int Variants) RunsOf(int target) => (_targets[target].Seeds, _targets[target].Variants);

    /// <summary>Records the targets that a seed has reached.</summary>
    public void AddSeed(ulong seed, ReadOnlySpan<bool> reached) => Add((false, seed), Schedule.Of(seed), reached);

    /// <summary>Records the targets that a variant has reached.</summary>
    public void AddVariant(ulong number, ReadOnlySpan<bool> reached) => Add((true, number), Variant(number), reached);

    /// <summary>Returns a variant. Waits until all variants of earlier rounds have ended.</summary>
    /// <param name="number">Its number, from 1.</param>
    public Schedule Variant(ulong number)
    {
        lock (_gate)
        {
            while ((ulong)_variants.Count < number)
            {
                if (_endedVariants < _variants.Count)
                    Monitor.Wait(_gate);
                else
                    PlanRound();
            }

            return _variants[(int)number - 1];
        }
    }

    private void Add((bool IsVariant, ulong Number) run, Schedule schedule, ReadOnlySpan<bool> reached)
    {
        lock (_gate)
        {
            for (var target = 0; target < reached.Length; target++)
            {
                if (reached[target])
                    _targets[target].Add(run, schedule);
            }

            _endedVariants += run.IsVariant ? 1 : 0;
            Monitor.PulseAll(_gate);
        }
    }

    private void PlanRound()
    {
        // Situations get a fixed share, because hundreds of places are rarer than any of them.
        var count = variantsPerRound / VariantsPerTarget;
        Target[][] rarest =
            [.. Rarest(_targets[places..]).Take(count / 5).Concat(Rarest(_targets[..places])).Take(count)];
        for (var index = 0; index < variantsPerRound; index++)
            _variants.Add(Vary(rarest[index % rarest.Length][0].Kept.Values, (ulong)_variants.Count + 1));
        foreach (var target in rarest.SelectMany(alike => alike))
            target.Rounds++;
    }

    /// <summary>Sorts the reached targets, and groups those that the same runs reach.</summary>
    private static IEnumerable<Target[]> Rarest(Target[] targets) => targets.Where(target => target.Runs > 0)
        .GroupBy(target => (target.Runs, target.Kept.Keys[0], target.Kept.Keys[^1]), (_, alike) => alike.ToArray())
        // Each round lowers a target's priority, so that it cannot starve the others.
        .OrderBy(alike => alike[0].Runs + alike.Max(target => target.Rounds));

    /// <summary>Keeps a run's configuration. Changes either its timing, or also its faults and operations.</summary>
    private static Schedule Vary(IList<Schedule> kept, ulong number)
    {
        var choose = new Decisions(number).Stream(Lanes.Settings);
        var parent = kept[choose.Choose("parent", kept.Count)];
        return choose.Choose("only timing", 2) == 0
            ? parent with { Noise = choose.Bits("timing") }
            : parent with { Seed = choose.Bits("seed") };
    }

    private sealed class Target
    {
        public int Seeds { get; private set; }
        public int Variants { get; private set; }
        public int Runs => Seeds + Variants;

        /// <summary>The number of rounds that had variants for this target.</summary>
        public int Rounds { get; set; }

        /// <summary>The runs with the lowest numbers, so that the timing of threads does not matter.</summary>
        public SortedList<(bool IsVariant, ulong Number), Schedule> Kept { get; } = [];

        public void Add((bool IsVariant, ulong Number) run, Schedule schedule)
        {
            (Seeds, Variants) = run.IsVariant ? (Seeds, Variants + 1) : (Seeds + 1, Variants);
            Kept.Add(run, schedule);
            if (Kept.Count > KeptPerTarget)
                Kept.RemoveAt(KeptPerTarget);
        }
    }
}
