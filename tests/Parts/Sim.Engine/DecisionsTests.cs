using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

public class DecisionsTests
{
    [Fact]
    public void Streams_do_not_disturb_each_other()
    {
        var alone = Draw(new Decisions(7).Stream(Concern.Disk, 1), 20);
        var crowded = new Decisions(7);
        Draw(crowded.Stream(Concern.Network), 13);
        Draw(crowded.Stream(Concern.Disk), 5);
        Assert.Equal(alone, Draw(crowded.Stream(Concern.Disk, 1), 20));
        Assert.NotEqual(alone, Draw(new Decisions(7).Stream(Concern.Disk, 2), 20));
        Assert.NotEqual(alone, Draw(new Decisions(8).Stream(Concern.Disk, 1), 20));
    }

    [Fact]
    public void A_new_future_is_different_and_repeatable()
    {
        var original = Draw(new Decisions(7).Stream(Concern.Disk), 20);
        Assert.Equal(Futures(1), Futures(1));
        Assert.NotEqual(Futures(1), Futures(2));
        Assert.NotEqual(original[10..], Futures(1)[10..]);
        Assert.Equal(original[..10], Futures(1)[..10]);

        static List<int> Futures(ulong future)
        {
            var decisions = new Decisions(7);
            var drawn = Draw(decisions.Stream(Concern.Disk), 10);
            decisions.DrawAnew(future);
            return [.. drawn, .. Draw(decisions.Stream(Concern.Disk), 10)];
        }
    }

    [Fact]
    public void An_event_occurs_with_its_probability()
    {
        var stream = new Decisions(7).Stream(Concern.Disk);
        var hits = Enumerable.Range(0, 100_000).Count(_ => stream.Chance("site", new Ratio(3, 100)));
        Assert.InRange(hits, 2_800, 3_200);
        Assert.False(stream.Chance("site", Ratio.Zero));
        Assert.True(stream.Chance("site", Ratio.One));
    }

    [Theory]
    [InlineData("00:00:00.005")]
    [InlineData("01:01:30")]
    [InlineData("365.00:00:00")]
    public void Exponential_delays_have_the_right_mean_and_tail(string meanText)
    {
        var stream = new Decisions(7).Stream(Concern.Disk);
        var mean = TimeSpan.Parse(meanText, System.Globalization.CultureInfo.InvariantCulture);
        var delays = Enumerable.Range(0, 100_000).Select(_ => stream.Exponential("site", mean)).ToList();
        Assert.InRange(delays.Average(delay => delay / mean), 0.98, 1.02);
        Assert.InRange(delays.Count(delay => delay > mean), 35_000, 39_000);
        Assert.InRange(delays.Count(delay => delay > 5 * mean), 450, 900);
        Assert.All(delays, delay => Assert.InRange(delay, TimeSpan.Zero, 44 * mean));
    }

    [Fact]
    public void Uniform_durations_cover_exactly_their_range()
    {
        var stream = new Decisions(7).Stream(Concern.Disk);
        var drawn = Enumerable.Range(0, 1_000).Select(_ => stream.Between("site", new(10), new(19)).Ticks).ToList();
        Assert.Equal(Enumerable.Range(10, 10).Select(tick => (long)tick), drawn.Distinct().Order());
        var days = stream.Between("site", TimeSpan.FromDays(1), TimeSpan.FromDays(2));
        Assert.InRange(days, TimeSpan.FromDays(1), TimeSpan.FromDays(2));
    }

    [Fact]
    public void A_ratio_outside_zero_to_one_is_refused()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => new Ratio(2, 1));
        Assert.Throws<ArgumentOutOfRangeException>(() => new Ratio(-1, 1));
        Assert.Throws<ArgumentOutOfRangeException>(() => new Ratio(0, 0));
    }

    private static List<int> Draw(IDecisions stream, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => stream.Choose("site", 1000))];
}
