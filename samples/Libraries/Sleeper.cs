using RaftKv.Sim.World;

namespace Samples;

/// <summary>Sleeps for a day in a simulated world.</summary>
internal static class Sleeper
{
    public static async Task RunAsync(string[] args)
    {
        var world = new SimWorld(seed: 1);
        world.AddNode("sleeper", async platform =>
        {
            await Task.Delay(TimeSpan.FromDays(1), platform.Time);
            Console.WriteLine($"slept for {world.Now}");
        }).Start();
        world.RunToEnd();
    }
}
