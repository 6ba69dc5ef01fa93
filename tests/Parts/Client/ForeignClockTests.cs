using Microsoft.Extensions.Time.Testing;
using RaftKv.Client;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>The timers of a user's clock behave like those of a loop.</summary>
public sealed class ForeignClockTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ClerkWorld.TestLoop _loop = new();
    private int _calls;

    [Theory]
    [InlineData(1.5)]
    [InlineData(120 * 24 * 3600 * 1000.0)]
    public void A_timer_calls_back_on_the_loop_and_never_early(double milliseconds)
    {
        using var timer = Start(TimeSpan.FromMilliseconds(milliseconds));
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds - 0.5));
        _loop.Drain();
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(0, _calls);
        _loop.Drain();
        Assert.Equal(1, _calls);
    }

    [Fact]
    public void A_posted_callback_is_dropped_if_its_timer_was_changed_meanwhile()
    {
        using var stopped = Start(TimeSpan.Zero);
        using var postponed = Start(TimeSpan.Zero);
        Start(TimeSpan.Zero).Dispose();
        stopped.Stop();
        postponed.FireIn(TimeSpan.FromSeconds(1));
        _loop.Drain();
        Assert.Equal(0, _calls);
    }

    private ITimer Start(TimeSpan due) =>
        new ForeignClock(_time, _loop).CreateTimer(_ => _calls++, null, due, Timeout.InfiniteTimeSpan);
}
