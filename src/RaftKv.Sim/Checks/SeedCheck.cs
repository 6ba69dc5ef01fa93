using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Checks;

/// <summary>A check that judges only some seeds. <see cref="SeedChecks"/> lists them all.</summary>
/// <param name="Name">Its name in the line "checked:" of a replay.</param>
/// <param name="File">The name of the file in which a reader should begin.</param>
/// <param name="Demand">What it demands, as a sentence.</param>
internal sealed record SeedCheck(string Name, string File, string Demand)
{
    /// <summary>These seeds use none of their other features, so the <see cref="Exclusions"/> lack them.</summary>
    public static Trait Embedded { get; } = new("embedded nodes", seed => seed.Embedded is not null);

    /// <summary>The kinds of seeds that do not follow the plan of <see cref="Seeds.Simulation"/>.</summary>
    public static Trait[] OwnPlans { get; } = [FeatureTraits.Bottleneck, FeatureTraits.FixedDisks, Embedded];

    /// <summary>The trait that it judges; null: no particular one.</summary>
    public Trait? Needs { get; init; }

    /// <summary>The part of the possible seeds that draw it; null: all have it.</summary>
    public Share? DrawnBy { get; init; }

    /// <summary>The traits whose seeds it never judges, although they may have what it needs.</summary>
    public Exclusion[] Excludes { get; init; } = [];

    /// <summary>The course of a run in which it is left out after all; null: there is none.</summary>
    public string? SkippedIf { get; init; }

    /// <summary>Whether it may judge the seeds of the <see cref="OwnPlans"/>.</summary>
    public bool JudgesOwnPlans { get; init; }

    public bool AppliesTo(SeedConfiguration seed) =>
        Needs?.IsIn(seed) != false && DrawnBy?.Has(seed) != false && !IsExcludedFrom(seed);

    public bool IsExcludedFrom(SeedConfiguration seed) =>
        (!JudgesOwnPlans && HasAny(seed, OwnPlans)) || Array.Exists(Excludes, each => HasAny(seed, each.Traits));

    /// <summary>Records that it judges a run, if it applies.</summary>
    /// <returns>Whether it applies.</returns>
    public bool TryBegin(ScenarioRun run, SeedConfiguration seed)
    {
        if (!AppliesTo(seed))
            return false;
        run.NoteCheck(Name);
        return true;
    }

    /// <summary>Records and runs it, if it applies and the run has not failed yet.</summary>
    public void Run(ScenarioRun run, SeedConfiguration seed, Action check)
    {
        if (AppliesTo(seed))
            run.Check(Name, check);
    }

    private static bool HasAny(SeedConfiguration seed, Trait[] traits) => Array.Exists(traits, each => each.IsIn(seed));

    /// <summary>Some seeds, in words and as a condition.</summary>
    internal sealed record Share(string Text, Predicate<SeedConfiguration> Has);

    /// <summary>Traits that a check leaves out, and why.</summary>
    internal sealed record Exclusion(Trait[] Traits, string Reason);
}
