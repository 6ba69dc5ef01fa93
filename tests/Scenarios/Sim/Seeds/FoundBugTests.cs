using RaftKv.Scenarios.Documents;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Sim;

/// <summary>Schedules that reach situations which are too rare for the seeds of the tests.</summary>
public sealed class FoundBugTests
{
    [Fact]
    public void A_candidate_that_can_never_lead_does_not_outrun_the_term_of_one_that_can() =>
        Assert.Null(ViolationOf("term-of-a-lost-proposal.json"));

    [Fact]
    public void A_token_counts_for_a_waiter_whose_member_learns_late_that_authentication_is_on() =>
        Assert.Null(ViolationOf("token-at-a-lagging-member.json"));

    [Fact]
    public void A_node_that_has_left_is_not_reported_with_the_refusal_of_another_move() =>
        Assert.Null(ViolationOf("leave-beside-a-refused-move.json"));

    [Fact]
    public void A_learner_of_a_release_that_is_too_old_need_not_catch_up() =>
        Assert.Null(ViolationOf("older-learner-is-refused.json"));

    [Fact]
    public void An_interrupted_salvage_may_move_the_revision_twice() =>
        Assert.Null(ViolationOf("salvage-is-repeated.json"));

    private static string? ViolationOf(string file)
    {
        var path = Path.Combine(Repository.Root, "tests/Scenarios/Sim/Seeds", file);
        return ScheduleFile.Read(path, ClusterScenario.Instance).Schedule.Run().Violation;
    }
}
