using RaftKv.Diagnostics;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Server;

public sealed class StateTrackerTests
{
    [Theory]
    [InlineData("Applying Consistent")]
    [InlineData("Restoring Loaded Consistent")]
    [InlineData("Applying Restoring Dropped Loaded Consistent")]
    public void The_state_may_be_read_only_at_the_end_of_a_command_or_a_restore(string stages)
    {
        var state = new StateTracker();
        foreach (var stage in Parse(stages))
        {
            state.Enter(stage);

            Assert.Equal(stage == StateStage.Consistent, state.IsConsistent);
        }
    }

    [Theory]
    [InlineData("Dropped")]
    [InlineData("Restoring Restoring")]
    [InlineData("Restoring Applying")]
    [InlineData("Restoring Dropped Consistent")]
    [InlineData("Applying Loaded")]
    public void A_stage_that_skips_or_repeats_a_step_is_a_violation(string stages)
    {
        var state = new StateTracker();
        var path = Parse(stages);
        Array.ForEach(path[..^1], state.Enter);

        Assert.Throws<InvariantViolationException>(() => state.Enter(path[^1]));
    }

    private static StateStage[] Parse(string stages) => [.. stages.Split(' ').Select(Enum.Parse<StateStage>)];
}
