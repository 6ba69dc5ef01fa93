using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Parts.Sim.Seeds;

/// <summary>The checks that the seeds of a sweep draw. No seed runs here.</summary>
public sealed class SeedCheckTests
{
    [Fact]
    public void A_check_meets_each_feature_unless_it_says_why_not()
    {
        // A rare check needs many seeds to meet a rare feature.
        SeedConfiguration[] seeds =
            [.. Enumerable.Sequence(1UL, 30_000UL, 1UL).Select(seed => Schedule.Of(seed).Configuration)];
        var features = Trait.DeclaredBy(typeof(FeatureTraits));
        var seedsWith = features.ToDictionary(feature => feature, feature => Array.FindAll(seeds, feature.IsIn));

        var missing =
            from check in SeedChecks.All
            where !SeedCheck.OwnPlans.Contains(check.Needs)
            from feature in features
            where !Array.Exists(seedsWith[feature], check.AppliesTo)
            where !Array.TrueForAll(seedsWith[feature], seed => HasReason(check, seed))
            select $"\"{check.Name}\" never judges a seed with {feature.Name}";

        var report = string.Join('\n', missing);
        Assert.True(report.Length == 0, $"{report}\nLet them meet, or give the reason in {nameof(SeedChecks)}.");
    }

    /// <summary>Whether the check excludes a seed, or the seed excludes the trait that the check needs.</summary>
    private static bool HasReason(SeedCheck check, SeedConfiguration seed) => check.IsExcludedFrom(seed)
        || (check.Needs is { } needed && Array.Exists(Exclusions.Table, row =>
            (row.These.Contains(needed) && HasOther(row.Those, needed, seed))
            || (row.Those.Contains(needed) && HasOther(row.These, needed, seed))));

    private static bool HasOther(Trait[] traits, Trait needed, SeedConfiguration seed) =>
        Array.Exists(traits, trait => trait != needed && trait.IsIn(seed));
}
