using RaftKv.Diagnostics;

namespace RaftKv.Sim.World;

/// <summary>Another future of a run: from some event on, it makes new random choices.</summary>
/// <param name="FromEvent">The number of the first event with new choices.</param>
/// <param name="Future">Determines the new choices; not 0.</param>
/// <param name="Horizon">The time at which the run ends; null: it ends as usual.</param>
internal sealed record Branch(long FromEvent, ulong Future, TimeSpan? Horizon)
{
    /// <summary>Prepares a world that has not run yet.</summary>
    public void Prepare(SimWorld world)
    {
        world.Scheduler.Watch = () =>
        {
            if (world.Scheduler.EventCount != FromEvent)
                return;
            world.Scheduler.Watch = null;
            world.Decisions.DrawAnew(Future);
        };
        if (Horizon is { } horizon)
            world.After(horizon, () => world.Scheduler.Fail(
                null, new InvariantViolationException("no failure", "the future is long enough")));
    }
}
