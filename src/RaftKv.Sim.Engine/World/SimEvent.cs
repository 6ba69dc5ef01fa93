namespace RaftKv.Sim.World;

/// <summary>
/// An object with events at points in virtual time. The scheduler stores the object itself, so scheduling allocates
/// nothing.
/// </summary>
internal abstract class SimEvent
{
    /// <summary>Runs an event that is due, on the loop for which it was scheduled.</summary>
    /// <param name="argument">The argument given to the scheduler. It identifies the event.</param>
    public abstract void Fire(long argument);

    /// <summary>Called instead of <see cref="Fire"/> if the loop has stopped.</summary>
    public virtual void Discard(long argument)
    {
    }
}
