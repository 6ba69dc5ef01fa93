using System.Runtime.CompilerServices;
using RaftKv.Platform;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>One simulated host without faults. A test runs on its loop, so it can await what it starts.</summary>
internal sealed class Rig
{
    /// <summary>Enough for the messages and flushes of one step, and far less than any time-out.</summary>
    public static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan _patience = TimeSpan.FromDays(1);

    private Rig(ulong seed, string host)
    {
        World = new SimWorld(seed, new WorldOptions { RunsUserCode = false });
        Host = World.AddNode(host, _ => { });
        var step = TimeSpan.FromMicroseconds(50);
        Host.DiskFaults.MeanLatency = step;
        World.Network.Link(Host.Index, Host.Index).Conditions = new() { LatencyLeast = step, JitterMean = step };
        World.Log!.Logged += Lines.Add;
        Host.Start();
    }

    public SimWorld World { get; }

    public SimNode Host { get; }

    public NodePlatform Platform => Host.Platform!;

    public TimeSpan Now => World.Now;

    /// <summary>What all hosts have logged since the test began or cleared this list.</summary>
    public List<LoggedLine> Lines { get; } = [];

    /// <summary>Runs a test to its end. The seed decides the delays of the network and the disk.</summary>
    public static void Run(Func<Rig, Task> test, ulong seed = 1, string host = "host")
    {
        var rig = new Rig(seed, host);
        Task? running = null;
        rig.Host.Post(() => running = test(rig));
        var hasEnded = rig.World.RunUntil(() => running is { IsCompleted: true }, _patience);
        Assert.True(rig.World.Failure is null, $"{rig.World.Failure}");
        Assert.True(hasEnded, "The test waits for ever.");
        running!.GetAwaiter().GetResult();
    }

    public static TimeSpan Ms(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    /// <summary>Gives a part a disk of its own, on this volume or on an empty one.</summary>
    public SimDisk NewDisk(SimVolume? volume = null) => new(World.Scheduler, loop: null, volume ?? new(), World.Choose);

    public Task SleepAsync(TimeSpan time) => Task.Delay(time, Platform.Time);

    /// <summary>Waits for a condition that must become true within a time.</summary>
    public async Task UntilAsync(
        Func<bool> condition, TimeSpan limit, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        const int Looks = 20;
        var end = Now + limit;
        // Task.Delay counts whole milliseconds.
        var pause = Ms(Math.Max(1, (long)limit.TotalMilliseconds / Looks));
        while (!condition() && Now < end)
            await SleepAsync(pause);
        Assert.True(condition(), $"After {limit}, this is still false: {text}");
    }
}
