using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>Runs a world while its operator waits. If the run fails meanwhile, an exception ends the wait.</summary>
internal static class Waiting
{
    /// <summary>Much longer than the faults of a seed, and than the recovery from them.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static void Await(this SimWorld world, string what, Func<bool> condition)
    {
        var isMet = world.RunUntil(condition, Patience);
        RequireNoFailure(world);
        if (!isMet)
            throw Promise.Progress.Broken($"{what} took more than {Seconds.Duration(Patience)}");
    }

    public static void Sleep(this SimWorld world, TimeSpan duration)
    {
        world.RunFor(duration);
        RequireNoFailure(world);
    }

    private static void RequireNoFailure(SimWorld world)
    {
        if (world.Failure is { } failure)
            throw new InvalidOperationException($"{failure}", failure.Cause);
    }
}
