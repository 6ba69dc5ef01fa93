using RaftKv.Sim.World;

namespace RaftKv.Sim.Minimizing;

/// <summary>
/// Makes a failing schedule smaller. It removes incidents and simplifies settings as long as the run still violates
/// the same property. Unless it is stopped early, no single incident can be removed at the end.
/// </summary>
/// <remarks>
/// Some incidents matter only because they delay something by the right time. So the minimizer also tries to remove
/// the remaining incidents with other noise: other message delays and time-outs.
/// </remarks>
internal sealed class Minimizer
{
    private const int Noises = 12;
    private const int NoisesPerRemovedIncident = 4;
    private const int ShortPlan = 8;
    private const int MostRepeats = 100;

    private readonly EscapeDetector? _escapes;
    private readonly Func<SeedResult, bool> _isFailure;
    private readonly UInt128 _originalHash;
    private Func<bool>? _mustStop;

    private Minimizer(
        Schedule schedule, SeedResult failure, Func<SeedResult, bool> isFailure, EscapeDetector? escapes)
    {
        (Failure, _isFailure, _escapes) = (failure, isFailure, escapes);
        (Original, Smallest) = (schedule, schedule with { Plan = failure.Incidents });
        _originalHash = failure.TraceHash;
    }

    /// <summary>The schedule before it was made smaller.</summary>
    public Schedule Original { get; }

    /// <summary>The smallest schedule so far.</summary>
    public Schedule Smallest { get; private set; }

    /// <summary>The result of <see cref="Smallest"/>.</summary>
    public SeedResult Failure { get; private set; }

    /// <summary>Whether <see cref="Smallest"/> takes another course than <see cref="Original"/>.</summary>
    public bool HasReduced => Failure.TraceHash != _originalHash;

    /// <summary>The number of runs so far.</summary>
    public int Runs { get; private set; } = 1;

    /// <summary>Whether the reduction was stopped early. The failure may then not need every incident.</summary>
    public bool WasStopped { get; private set; }

    private IReadOnlyList<PlannedIncident> Plan => Smallest.Plan!;

    /// <summary>Runs a schedule to find the property that it violates.</summary>
    /// <returns>The minimizer; null if the schedule violates no property.</returns>
    public static Minimizer? Of(Schedule schedule, EscapeDetector? escapes = null)
    {
        var result = Run(schedule, escapes);
        return result.Verdict == SeedVerdict.Failed
            ? new Minimizer(schedule, result, other => other.Property == result.Property, escapes)
            : null;
    }

    /// <summary>Prepares a search for the smallest schedule with any other result.</summary>
    /// <returns>Null if the schedule does not have this result.</returns>
    public static Minimizer? Of(Schedule schedule, Func<SeedResult, bool> isWanted)
    {
        var result = Run(schedule, null);
        return isWanted(result) ? new Minimizer(schedule, result, isWanted, null) : null;
    }

    /// <summary>Removes everything that the failure does not need.</summary>
    /// <param name="mustStop">Asked before every run. After an early stop, <see cref="Smallest"/> still fails.</param>
    public void Run(Func<bool>? mustStop = null)
    {
        _mustStop = mustStop;
        WasStopped = false;
        int before;
        do
        {
            before = Plan.Count;
            Simplify();
            // Most kinds of incidents do not matter at all, and neither do most clients and links.
            LeaveOutBy(incident => incident.Concern, TryPlan);
            LeaveOutBy(incident => (incident.Concern, incident.Lane), TryPlan);
            LeaveOutPieces(Plan.Count / 2, TryPlan);
            // Try other noise early for a long plan. After more rounds, it may fail with this one timing only.
            if (Plan.Count == before || Plan.Count > ShortPlan)
                LeaveOutUnderOtherNoise();
        }
        while (Plan.Count < before);

        if (!_isFailure(Run(Smallest, _escapes)))
            throw new InvalidOperationException(
                $"The reduced run of seed {Smallest.Seed} does not repeat its failure. Use 'diverge' to check that "
                + "the run is deterministic.");
    }

    /// <summary>Describes each change of the settings that removes the failure, under all timings tried.</summary>
    /// <param name="mustStop">Asked before every run. True throws <see cref="OperationCanceledException"/>.</param>
    public IEnumerable<string> NeededSettings(Func<bool>? mustStop = null) =>
        from simpler in SimplerSettings.StepsOf(Smallest.Scenario).Select(step => step(Smallest)).Distinct()
        where simpler != Smallest.Settings && !FailingNoises(simpler, mustStop).Any()
        select string.Join("; ", Smallest.Settings.ChangesTo(simpler));

    /// <summary>Whether most other timings remove the failure, so that any change may remove it by chance.</summary>
    /// <param name="mustStop">See <see cref="NeededSettings"/>.</param>
    public bool NeedsExactTiming(Func<bool>? mustStop = null) =>
        FailingNoises(Smallest.Settings, mustStop).Count() <= Noises / 3;

    private static IEnumerable<ulong> FirstNoises(int count) =>
        Enumerable.Range(1, count).Select(noise => (ulong)noise);

    private IEnumerable<ulong> FailingNoises(ScenarioSettings settings, Func<bool>? mustStop) =>
        FirstNoises(Noises).Prepend(Smallest.Noise).Distinct()
        .Where(noise => mustStop?.Invoke() == true
            ? throw new OperationCanceledException()
            : _isFailure(Run(Smallest with { Settings = settings, Noise = noise }, _escapes)));

    private void Simplify()
    {
        foreach (var simplification in SimplerSettings.StepsOf(Smallest.Scenario))
        {
            // A step such as "one server fewer" may work several times. The limit ends one that only alternates.
            for (var repeat = 0; repeat < MostRepeats; repeat++)
            {
                var simpler = simplification(Smallest);
                if (simpler == Smallest.Settings || !TryAdopt(Smallest with { Settings = simpler }))
                    break;
            }
        }
    }

    private void LeaveOutBy<TKey>(Func<Incident, TKey> keyOf, Func<PlannedIncident[], bool> tryPlan)
        where TKey : notnull
    {
        foreach (var key in Plan.Select(planned => keyOf(planned.Incident)).Distinct().ToArray())
        {
            PlannedIncident[] rest = [.. Plan.Where(planned => !key.Equals(keyOf(planned.Incident)))];
            if (rest.Length < Plan.Count)
                tryPlan(rest);
        }
    }

    /// <summary>Removes long pieces first and single incidents last (Zeller and Hildebrandt 2002).</summary>
    private void LeaveOutPieces(int longest, Func<PlannedIncident[], bool> tryPlan)
    {
        for (var piece = Math.Max(1, longest); piece >= 1; piece /= 2)
        {
            for (var from = 0; from < Plan.Count;)
            {
                if (!tryPlan([.. Plan.Take(from), .. Plan.Skip(from + piece)]))
                    from += piece;
            }
        }
    }

    /// <summary>This takes many runs. So it tries more than single incidents only if the plan is still long.</summary>
    private void LeaveOutUnderOtherNoise()
    {
        if (Plan.Count > ShortPlan)
            LeaveOutBy(incident => incident.Concern, TryPlanUnderOtherNoise);
        LeaveOutPieces(Plan.Count > ShortPlan ? Plan.Count / 2 : 1, TryPlanUnderOtherNoise);
    }

    private bool TryPlan(PlannedIncident[] plan) => TryAdopt(Smallest with { Plan = plan });

    /// <summary>The more incidents a plan leaves out, the more runs it is worth.</summary>
    private bool TryPlanUnderOtherNoise(PlannedIncident[] plan) =>
        FirstNoises(Math.Max(Noises, NoisesPerRemovedIncident * (Plan.Count - plan.Length)))
            .Any(noise => TryAdopt(Smallest with { Plan = plan, Noise = noise }));

    /// <summary>Makes a schedule the smallest one if it still fails.</summary>
    private bool TryAdopt(Schedule candidate)
    {
        WasStopped = WasStopped || _mustStop?.Invoke() == true;
        if (WasStopped)
            return false;
        Runs++;
        var result = Run(candidate, _escapes);
        if (!_isFailure(result))
            return false;
        // Drop the incidents after the failure.
        (Smallest, Failure) = (candidate with { Plan = result.Incidents }, result);
        return true;
    }

    private static SeedResult Run(Schedule schedule, EscapeDetector? escapes) =>
        schedule.Run(escapes: escapes, recordsIncidents: true);
}
