using RaftKv.Terminals;
using Xunit;

namespace RaftKv.Linearizability.Tests.HistoryChecker;

/// <summary>The line of a progress bar.</summary>
public sealed class ProgressTests
{
    private static readonly TimeSpan _elapsed = TimeSpan.FromSeconds(30);

    [Fact]
    public void The_time_left_follows_from_the_speed_so_far()
    {
        Assert.Equal(
            "█████░░░░░░░░░░░░░░░  1:30 left  saving: 25 of 100 MB",
            Progress.OfBytes("saving", 25_000_000, 100_000_000).Line(_elapsed));
        Assert.EndsWith("  2:07:30 left  seeds", new Progress(1.0 / 256, "seeds").Line(_elapsed));
        Assert.Contains(" left", new Progress(1e-19, "seeds").Line(_elapsed));
    }

    [Fact]
    public void A_search_promises_no_more_than_its_time_limit()
    {
        Assert.EndsWith("  at most 0:30 left  s", Progress.OfSearch("s", _elapsed, 2 * _elapsed).Line(_elapsed));
        Assert.EndsWith("█  at most 0:00 left  s", Progress.OfSearch("s", _elapsed, _elapsed / 2).Line(_elapsed));
        Assert.Equal("0:30  s", Progress.OfSearch("s", _elapsed, limit: null).Line(_elapsed));
    }
}
