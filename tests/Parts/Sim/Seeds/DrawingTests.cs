using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Seeds;

/// <summary>The settings that the seeds of a sweep draw. No seed runs here.</summary>
public sealed class DrawingTests
{
    /// <summary>Settings that only shape another fault, or belong to one kind's script or to old schedules.</summary>
    private static readonly string[] _details =
    [
        "AbsenceEvery", "BackupEvery", "ChangesAnyMember", "EchoesSnapshots", "LateSnapshotEvery",
        "LosesLeaderWithDisk", "OnlyDisksHang", "ProbesNewLeaders", "StretchesEveryLease", "TurnsTakeTime",
    ];

    private static readonly SeedConfiguration[] _sweep =
        [.. Enumerable.Sequence(1UL, 10_000UL, 1UL).Select(seed => Schedule.Of(seed).Configuration)];

    [Fact]
    public void A_seed_draws_its_kind_first_and_each_setting_once()
    {
        for (var seed = 1UL; seed <= 1000; seed++)
        {
            var choose = new Recording(new Decisions(seed).Stream(Concern.Configuration));

            SeedKinds.Draw(choose);

            Assert.Equal("kind", choose.Sites[0]);
            // All sizes share a name, and so do the keys that users may not touch.
            var settings = choose.Sites.Where(site => site is not ("size" or "key"));
            Assert.DoesNotContain(settings.CountBy(site => site), drawn => drawn.Value > 1);
        }
    }

    [Fact]
    public void Two_traits_meet_unless_the_table_says_why_not()
    {
        // A sweep would need millions of seeds to cross each rare feature with each fault.
        var choose = new Decisions(1).Stream(Concern.Configuration);
        var crossed = _sweep.Concat(_sweep).Select(seed => Crossings.AddFaults(seed, choose));
        SeedConfiguration[] seeds = [.. _sweep, .. crossed];
        var seedsWith = Exclusions.Traits.ToDictionary(trait => trait, trait => Array.FindAll(seeds, trait.IsIn));

        var wrong =
            from one in Exclusions.Traits
            from other in Exclusions.Traits.TakeWhile(each => each != one)
            let reason = ReasonFor(one, other) ?? ReasonFor(other, one)
            where Array.Exists(seedsWith[one], other.IsIn) != reason is null
            select $"{one.Name} and {other.Name} {(reason is null ? "never meet" : $"meet, although {reason}")}";

        var report = string.Join('\n', wrong);
        Assert.True(report.Length == 0, report);
    }

    [Fact]
    public void The_default_sweep_has_each_trait_in_some_seeds_and_crosses_a_tenth()
    {
        var seeds = _sweep[..1000];

        Assert.All(Exclusions.Traits, trait => Assert.InRange(Array.FindAll(seeds, trait.IsIn).Length, 1, 900));
        Assert.InRange(seeds.Count(seed => seed.IsCrossed), 70, 140);
    }

    [Fact]
    public void Each_fault_of_a_cluster_has_a_trait()
    {
        var calm = Schedule.Of(1, Benchmarks.Plain).Configuration with { ClusterFaults = new() };

        var withoutTrait = typeof(ClusterFaultSettings).GetProperties().Where(setting =>
        {
            var faulty = calm with { ClusterFaults = new() };
            setting.SetValue(faulty.ClusterFaults, _sweep.Max(seed => setting.GetValue(seed.ClusterFaults)));
            return Exclusions.Traits.All(trait => trait.IsIn(faulty) == trait.IsIn(calm));
        });

        Assert.Equal(_details.Order(), withoutTrait.Select(setting => setting.Name).Order());
    }

    private static string? ReasonFor(Trait one, Trait other) =>
        Array.Find(Exclusions.Table, row => row.These.Contains(one) && row.Those.Contains(other))?.Reason;

    private sealed record Recording(IDecisions Inner) : IDecisions
    {
        public List<string> Sites { get; } = [];

        public int Choose(string site, int exclusiveMax)
        {
            Sites.Add(site);
            return Inner.Choose(site, exclusiveMax);
        }

        public ulong Bits(string site) => Inner.Bits(site);
    }
}
