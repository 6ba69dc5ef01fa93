using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Runs each short fault and each rare branch once, whatever the seeds of a sweep draw.</summary>
public sealed class LastPhaseTests
{
    private const ulong DefaultSeeds = 1000;

    public static TheoryData<string> Hiccups => [.. Enum.GetNames<Hiccup>()];

    public static TheoryData<string> Branches => [.. Enum.GetNames<RareBranch>()];

    [Theory]
    [MemberData(nameof(Hiccups))]
    public void No_client_notices_a_short_fault(string name)
    {
        var world = NewWorld();
        var settings = new HiccupSettings
        {
            Fault = Enum.Parse<Hiccup>(name),
            MemberTimeout = TimeSpan.FromSeconds(0.3),
        };
        var situations = new Situations();

        new HiccupPhase(world, settings, situations).Run();

        Assert.Null(world.Failure);
        Assert.Equal(HiccupSettings.IsLag(settings.Fault), situations.Reached.Any());
    }

    [Theory]
    [MemberData(nameof(Branches))]
    public void A_rare_branch_keeps_its_promise(string name)
    {
        var world = NewWorld();

        new RareBranchPhase(world, new Situations()).Run(Enum.Parse<RareBranch>(name));

        Assert.Null(world.Failure);
    }

    [Fact]
    public void Ten_default_seeds_aim_at_each_rare_branch()
    {
        var drawn = Enumerable.Sequence(1UL, DefaultSeeds, 1UL)
            .Select(seed => Schedule.Of(seed).Configuration.RareBranch).ToList();

        Assert.All(Enum.GetValues<RareBranch>(), branch => Assert.True(drawn.Count(each => each == branch) >= 10));
    }

    private static SimWorld NewWorld() => new ScenarioRun(Schedule.Of(1), false, false, escapes: null).World;
}
