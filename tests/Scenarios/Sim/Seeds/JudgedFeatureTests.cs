using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Compares the list of the checks with those that really judge a run.</summary>
public sealed class JudgedFeatureTests
{
    private const ulong Seeds = 4000;

    /// <summary>A check that is skipped so often in a row hardly ever judges the feature.</summary>
    private const int MostTries = 40;

    private static readonly SeedCheck[] _checks = [.. SeedChecks.All];
    private static readonly Trait[] _features = Trait.DeclaredBy(typeof(FeatureTraits));
    private static readonly Trait _any = new("any seed", _ => true);

    /// <summary>Runs only the seeds that may let a check meet a feature for the first time.</summary>
    [Fact]
    public void Each_check_judges_the_seeds_that_it_claims()
    {
        var tries = new Dictionary<(SeedCheck Check, Trait Feature), int>();
        var judged = new HashSet<(SeedCheck Check, Trait Feature)>();
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            var schedule = Schedule.Of(seed);
            var open = PairsOf(schedule.Configuration).Where(IsOpen).ToList();
            // The sweep reports seeds that fail. They end before their last checks.
            if (open.Count == 0 || schedule.Run() is not { Verdict: SeedVerdict.Passed } result)
                continue;
            var names = result.Checks.Split("; ");
            RequireAsListed(names, schedule);
            judged.UnionWith(open.Where(pair => names.Contains(pair.Check.Name)));
            open.ForEach(pair => tries[pair] = tries.GetValueOrDefault(pair) + 1);
        }

        var missing = tries.Keys.Except(judged).Where(pair => tries[pair] == MostTries)
            .Select(pair => $"\"{pair.Check.Name}\" skips {MostTries} seeds in a row with {pair.Feature.Name}");
        var report = string.Join('\n', missing);
        Assert.True(report.Length == 0, report);
        Assert.All(_checks, check => Assert.Contains((check, _any), judged));

        bool IsOpen((SeedCheck, Trait) pair) => !judged.Contains(pair) && tries.GetValueOrDefault(pair) < MostTries;
    }

    /// <summary>A check that is never skipped meets a feature whenever the settings say so.</summary>
    private static IEnumerable<(SeedCheck Check, Trait Feature)> PairsOf(SeedConfiguration seed) =>
        from check in _checks
        where check.AppliesTo(seed)
        from feature in check.SkippedIf is null ? [_any] : _features.Prepend(_any)
        where feature.IsIn(seed)
        select (check, feature);

    private static void RequireAsListed(string[] names, Schedule schedule)
    {
        var listed = Array.FindAll(_checks, check => check.AppliesTo(schedule.Configuration));
        var unlisted = names.Except(listed.Select(check => check.Name));
        var absent = listed.Where(check => check.SkippedIf is null).Select(check => check.Name).Except(names);
        var wrong = string.Join("; ", unlisted.Concat(absent));
        Assert.True(wrong.Length == 0, $"Seed {schedule.Seed} contradicts {nameof(SeedChecks)} in: {wrong}");
    }
}
