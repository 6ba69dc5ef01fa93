namespace RaftKv.Sim.World;

/// <summary>
/// Runs a scheduler on threads of its own. When simulated code blocks its thread, another thread goes on with the
/// scheduler. At any time, only one of them runs.
/// </summary>
internal interface ICarriers
{
    /// <summary>Runs <see cref="Scheduler.Go"/> until the scheduler no longer runs.</summary>
    void Run(Scheduler scheduler);
}
