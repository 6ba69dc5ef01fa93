using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The wait before the log must not slow down writes. All times are simulated.</summary>
public sealed class BacklogSpeedTests
{
    [Theory]
    [InlineData(40_000_000, 0, 0, 0, 1)] // bursts after idleness
    [InlineData(5_000_000, 100, 0, 0, 1)]
    [InlineData(40_000_000, 0, 100, 0, 1)]
    [InlineData(5_000_000, 200, 0, 0, 8)] // a long fast link
    [InlineData(300_000, 100, 0, 0, 8)] // a long narrow link
    [InlineData(300_000, 0, 100, 0, 8)] // a narrow link and slow disks
    [InlineData(40_000_000, 0, 250, 0, 8)] // slow disks
    [InlineData(40_000_000, 0, 20, 400, 8)] // the followers' disks turn slow
    public void Writes_keep_nine_tenths_of_the_speed_that_they_have_without_a_window(
        int bytesPerSecond, int roundTripMs, int flushMs, int laterFlushMs, int rounds)
    {
        var speed = TimeWith(WithoutWindow) / TimeWith(null);

        Assert.InRange(speed, 0.9, double.MaxValue);

        TimeSpan TimeWith(Func<KvServerOptions, KvServerOptions>? configure)
        {
            var time = TimeSpan.Zero;
            BacklogLab.Run(async lab => time = await TimeAsync(lab), configure);
            return time;
        }

        async Task<TimeSpan> TimeAsync(BacklogLab lab)
        {
            lab.LimitLinks(bytesPerSecond, roundTripMs);
            lab.SlowDisks(lab.Cluster.Servers, flushMs);
            await lab.Rig.SleepAsync(TimeSpan.FromSeconds(2));
            var began = lab.Rig.Now;
            if (laterFlushMs > 0)
                lab.Rig.World.After(TimeSpan.FromMilliseconds(100), () => lab.SlowDisks(lab.Followers, laterFlushMs));
            await lab.WriteAsync(writers: 40, rounds, bytes: 100_000 / rounds);
            return lab.Rig.Now - began;
        }
    }

    private static KvServerOptions WithoutWindow(KvServerOptions options)
    {
        var raft = options.Replica.Raft with { Sizes = new() { LeastLinkWindowBytes = int.MaxValue } };
        return options with { Replica = options.Replica with { Raft = raft } };
    }
}
