using RaftKv.Platform;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>Runs a test with all of its servers and clients on one simulated host.</summary>
internal static class OneHost
{
    public static void RunOn(this SimWorld world, string host, Func<NodePlatform, Task> test)
    {
        Task? running = null;
        world.AddNode(host, platform => running = test(platform)).Start();
        var hasEnded = world.RunUntil(() => running is { IsCompleted: true }, TimeSpan.FromMinutes(5));
        Assert.True(hasEnded && world.Failure is null, $"{world.Failure}");
        running!.GetAwaiter().GetResult();
    }
}
