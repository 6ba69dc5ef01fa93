using RaftKv.Torture.Loads;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>How the generated loads judge their bystanders.</summary>
public sealed class BystanderTests
{
    [Fact]
    public async Task A_bystander_that_waits_for_seconds_is_harmed_although_it_is_served_in_the_end()
    {
        await using var bystander = new PlayedBystander();
        bystander.Step(Seconds(10));
        bystander.Step(Seconds(11));
        Assert.False(bystander.HasVerdict);

        bystander.Round.SetResult();
        bystander.Step(Seconds(15));

        Assert.StartsWith("waits", bystander.Harm, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bystander_that_is_refused_once_is_harmed()
    {
        await using var bystander = new PlayedBystander();
        bystander.Step(Seconds(0));

        bystander.Round.SetException(new IOException("too many requests"));
        bystander.Step(Seconds(0));
        bystander.AskForRound();

        Assert.True(bystander.HasVerdict);
        Assert.Contains("too many requests", bystander.Harm, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_round_that_began_before_the_height_of_the_load_gives_no_verdict()
    {
        await using var bystander = new PlayedBystander();
        bystander.Step(Seconds(0));
        bystander.AskForRound();

        bystander.Round.SetResult();
        bystander.Step(Seconds(1));
        Assert.False(bystander.HasVerdict);
        bystander.Round.SetResult();
        bystander.Step(Seconds(2));

        Assert.True(bystander.HasVerdict);
        Assert.Null(bystander.Harm);
    }

    [Fact]
    public void A_slow_disk_or_a_lack_of_processors_makes_no_wait()
    {
        var pause = FairClock.Tick;

        Assert.Equal(pause, FairClock.Counted(elapsed: pause, starved: TimeSpan.Zero));
        Assert.Equal(pause, FairClock.Counted(elapsed: Seconds(10), starved: TimeSpan.Zero));
        Assert.Equal(TimeSpan.Zero, FairClock.Counted(elapsed: Seconds(10), starved: Seconds(12)));
    }

    [Fact]
    public void Etcd_excuses_only_the_bystander_that_it_harms_unless_it_exceeds_the_container()
    {
        var harms = new Dictionary<string, string> { ["watcher"] = "waits" };
        var result = new ControlResult("etcd", harms, PeakBytes: 200 << 20, ExceedsContainer: false);

        Assert.NotNull(result.ExcuseFor("watcher"));
        Assert.Null(result.ExcuseFor("lock"));
        Assert.NotNull((result with { ExceedsContainer = true }).ExcuseFor("lock"));
        Assert.Null(ControlResult.None.ExcuseFor("watcher"));
    }

    private static TimeSpan Seconds(int seconds) => TimeSpan.FromSeconds(seconds);

    /// <summary>A bystander whose rounds the test ends.</summary>
    private sealed class PlayedBystander() : Bystander("played", pause: TimeSpan.FromMinutes(1))
    {
        public TaskCompletionSource Round { get; private set; } = new();

        public override ValueTask DisposeAsync() => ValueTask.CompletedTask;

        protected override Task RunRoundAsync()
        {
            Round = new TaskCompletionSource();
            return Round.Task;
        }
    }
}
