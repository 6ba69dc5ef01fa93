using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Search;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Sim.Search;

/// <summary>The core alone under all faults.</summary>
public sealed class SearchScenarios
{
    [Fact]
    public void A_short_search_reaches_the_hard_situations_and_finds_no_violation()
    {
        var explorer = new Explorer(seed: 2, budget: 600_000);

        explorer.Search();

        if (explorer.Finding is { } finding)
        {
            var violation = new Schedule(CoreScenario.Instance, finding.Seed, finding.Settings).Run().Violation;
            Assert.Fail($"{violation}. 'raftkv-sim explore --seed 2 --depth 0' explains it.");
        }

        HashSet<Situation> hard =
        [
            Situation.EntriesReplaced, Situation.SnapshotReceived, Situation.ElectedWithEntriesOfSeveralTerms,
            Situation.ElectedWhileMembersChange, Situation.LeaderRemovesItself, Situation.ReadByLease,
        ];
        Assert.Superset(hard, explorer.Situations.Reached.ToHashSet());
    }
}
