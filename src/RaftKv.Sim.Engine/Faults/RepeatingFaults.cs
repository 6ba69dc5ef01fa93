using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Injects faults at random intervals.</summary>
internal abstract class RepeatingFaults(SimWorld world, TimeSpan meanInterval, Lane lane) : FaultInjector(world, lane)
{
    public override void Start()
    {
        if (meanInterval > TimeSpan.Zero)
            StrikeLater();
    }

    /// <summary>Injects one fault.</summary>
    protected abstract void Strike();

    private void StrikeLater() => Later(Choose.Exponential("next strike", meanInterval), () =>
    {
        Begin(Strike);
        StrikeLater();
    });
}
