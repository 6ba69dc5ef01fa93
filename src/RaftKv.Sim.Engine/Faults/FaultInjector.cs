using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Injects one class of faults. A fault lasts until its own repair, or until the end of the faults, when everything is
/// repaired.
/// </summary>
internal abstract class FaultInjector(SimWorld world, Lane lane)
{
    private int _incidents;
    private Incident? _current;

    protected SimWorld World { get; } = world;

    /// <summary>Whether the faults have ended.</summary>
    protected bool IsStopped { get; private set; }

    /// <summary>The choices of the current incident; between incidents, those of this class of faults.</summary>
    protected IDecisions Choose { get; private set; } = world.Decisions.Stream(lane);

    /// <summary>Begins to inject faults, unless the seed has none of this class.</summary>
    public abstract void Start();

    /// <summary>Ends the faults and their repairs. The caller repairs everything at once.</summary>
    public virtual void Stop() => IsStopped = true;

    /// <summary>Begins an incident, unless it is not in the plan of the run.</summary>
    protected void Begin(Action incident)
    {
        var number = lane.Incident(++_incidents);
        if (World.Decisions.Incidents.TryBegin(number, World.Scheduler.NowTicks))
            With(number, World.Decisions.Stream(number), incident);
    }

    /// <summary>Continues the current incident later, unless the faults have ended by then.</summary>
    protected void Later(TimeSpan delay, Action action) => EvenLater(delay, () =>
    {
        if (!IsStopped)
            action();
    });

    /// <summary>Continues the current incident later, even if the faults have ended by then.</summary>
    protected void EvenLater(TimeSpan delay, Action action) => World.After(delay, InThisIncident(action));

    /// <summary>Returns an action that continues the current incident, whenever it is called.</summary>
    protected Action InThisIncident(Action action)
    {
        var (incident, choose) = (_current, Choose);
        return () => With(incident, choose, action);
    }

    private void With(Incident? incident, IDecisions choose, Action action)
    {
        var (outer, outerChoose) = (_current, Choose);
        // This may run in the middle of an incident of another kind, whose further lines are still its own.
        var traced = World.Trace.Incident;
        (_current, Choose, World.Trace.Incident) = (incident, choose, incident);
        action();
        (_current, Choose, World.Trace.Incident) = (outer, outerChoose, traced);
    }
}
