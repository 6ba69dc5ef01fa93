using RaftKv.Rigs;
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

    [Theory]
    [InlineData(1000)]
    [InlineData(1013)]
    [InlineData(1047)]
    public void Writes_keep_their_rate_when_only_a_distant_follower_is_left(int pauseAtMs) => BacklogLab.Run(
        async lab =>
        {
            const int RoundTripMs = 260;
            lab.LimitLink(lab.Followers[0], int.MaxValue, roundTripMs: 10);
            lab.LimitLink(lab.Followers[1], int.MaxValue, RoundTripMs);
            lab.Rig.World.After(Rig.Ms(pauseAtMs), lab.Cluster.HostOf(lab.Followers[0]).Pause);
            List<Task<TimeSpan>> puts = [];
            while (puts.Count < 500)
            {
                puts.Add(TimePutAsync());
                await lab.Rig.SleepAsync(Rig.Ms(10));
            }

            var times = await Task.WhenAll(puts);

            Assert.InRange(times.Max().TotalMilliseconds, RoundTripMs, 4 * RoundTripMs);
            Assert.InRange(times.TakeLast(100).Max().TotalMilliseconds, RoundTripMs, 1.2 * RoundTripMs);

            async Task<TimeSpan> TimePutAsync()
            {
                var began = lab.Rig.Now;
                await lab.PutAsync("k", 8000);
                return lab.Rig.Now - began;
            }
        },
        options =>
        {
            var raft = options.Replica.Raft with { ElectionTimeout = Rig.Ms(1000) };
            return options with { Replica = options.Replica with { Raft = raft } };
        });

    private static KvServerOptions WithoutWindow(KvServerOptions options)
    {
        var raft = options.Replica.Raft with { Sizes = new() { LeastLinkWindowBytes = int.MaxValue } };
        return options with { Replica = options.Replica with { Raft = raft } };
    }
}
