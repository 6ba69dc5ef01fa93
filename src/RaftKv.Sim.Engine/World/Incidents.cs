namespace RaftKv.Sim.World;

/// <summary>
/// Decides which incidents of a run take place, and records them. Without a plan, all incidents take place.
/// </summary>
/// <param name="plan">The incidents that take place, with their times; null: all.</param>
/// <param name="record">Whether to fill <see cref="Recorded"/>.</param>
internal sealed class Incidents(IReadOnlyCollection<PlannedIncident>? plan = null, bool record = false)
{
    private readonly HashSet<Incident>? _allowed = plan?.Select(planned => planned.Incident).ToHashSet();
    private readonly List<PlannedIncident> _begun = [];
    private readonly List<PlannedIncident> _announced = [];

    /// <summary>
    /// The plan that repeats the run, if incidents are recorded: the incidents that began, followed by the operations
    /// that clients were waiting to start.
    /// </summary>
    /// <remarks>
    /// In a saved schedule, two kinds of faults may share a lane, and so their numbers. Each
    /// number is listed once. Otherwise the minimizer would remove one of the two, and the other would bring it back.
    /// </remarks>
    public IReadOnlyList<PlannedIncident> Recorded =>
        [.. _begun.Concat(_announced.OrderBy(each => each.AtTicks)).DistinctBy(each => each.Incident)];

    /// <summary>
    /// Records an operation for which a client begins to wait. It affects the run even if the run ends first: without
    /// it, the client would close its session, or not start at all.
    /// </summary>
    public void Announce(in PlannedIncident operation)
    {
        if (record)
            _announced.Add(operation);
    }

    /// <summary>Begins an incident.</summary>
    /// <returns>False if the plan does not contain it, so it must not take place.</returns>
    public bool TryBegin(in Incident incident, long nowTicks)
    {
        if (_allowed?.Contains(incident) == false)
            return false;
        if (record)
            _begun.Add(new PlannedIncident(incident, nowTicks));
        return true;
    }

    /// <summary>
    /// Returns the planned incidents of one source, ordered by number; null without a plan. A client normally begins an
    /// operation after the previous one has ended. If some are left out, it needs the planned times to begin the others
    /// at the right moment.
    /// </summary>
    public IReadOnlyList<PlannedIncident>? PlanOf(Lane lane) => plan?
        .Where(planned => planned.Incident.Concern == lane.Concern && planned.Incident.Lane == lane.Number)
        .OrderBy(planned => planned.Incident.Number).ToArray();
}

/// <summary>An incident and when it began.</summary>
/// <param name="Incident">The incident.</param>
/// <param name="AtTicks">The virtual time, in ticks of 100 ns.</param>
internal readonly record struct PlannedIncident(Incident Incident, long AtTicks);
