using RaftKv.Sim.World;

namespace RaftKv.Sim.Minimizing;

/// <summary>
/// Makes a failing schedule smaller. It removes incidents, servers and options as long as the schedule still violates
/// the same property. At the end, no single incident can be removed.
/// </summary>
/// <remarks>
/// Some incidents matter only because they delay something by the right time. So the minimizer also tries to remove
/// each remaining incident with other message delays and election time-outs.
/// </remarks>
internal sealed class Minimizer
{
    private const int Noises = 12;

    private readonly EscapeDetector? _escapes;
    private readonly Func<SeedResult, bool> _isFailure;

    private Minimizer(
        Schedule schedule, SeedResult failure, Func<SeedResult, bool> isFailure, EscapeDetector? escapes)
    {
        (Failure, _isFailure, _escapes) = (failure, isFailure, escapes);
        (Original, Smallest) = (schedule, schedule with { Plan = failure.Incidents });
    }

    /// <summary>The schedule before it was made smaller.</summary>
    public Schedule Original { get; }

    /// <summary>The smallest schedule so far.</summary>
    public Schedule Smallest { get; private set; }

    /// <summary>The result of <see cref="Smallest"/>.</summary>
    public SeedResult Failure { get; private set; }

    /// <summary>The number of runs so far.</summary>
    public int Runs { get; private set; } = 1;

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
    /// <param name="progress">Called after every step that made the schedule smaller.</param>
    public void Run(Action<Minimizer>? progress = null)
    {
        int before;
        do
        {
            before = Plan.Count;
            Simplify(progress);
            LeaveOutSources(progress);
            LeaveOutIncidents(progress);
        }
        while (Plan.Count < before || LeaveOutUnderOtherNoise(progress));

        if (!_isFailure(Run(Smallest, _escapes)))
            throw new InvalidOperationException(
                $"The reduced run of seed {Smallest.Seed} does not repeat its failure. Use 'diverge' to check that "
                + "the run is deterministic.");
    }

    /// <summary>Describes each change of the settings that removes the failure, under all timings tried.</summary>
    public IEnumerable<string> NeededSettings() =>
        from simpler in Simplifications.All.Select(step => step(Smallest.Configuration, Plan)).Distinct()
        where simpler != Smallest.Configuration && !FailingNoises(simpler).Any()
        select string.Join("; ", Smallest.Configuration.ChangesTo(simpler));

    /// <summary>Whether most other timings remove the failure, so that any change may remove it by chance.</summary>
    public bool NeedsExactTiming() => FailingNoises(Smallest.Configuration).Count() <= Noises / 3;

    private IEnumerable<ulong> FailingNoises(SeedConfiguration configuration) => Enumerable.Range(1, Noises)
        .Select(noise => (ulong)noise).Prepend(Smallest.Noise).Distinct()
        .Where(noise => _isFailure(Run(Smallest with { Configuration = configuration, Noise = noise }, _escapes)));

    private void Simplify(Action<Minimizer>? progress)
    {
        foreach (var simplification in Simplifications.All)
        {
            var simpler = simplification(Smallest.Configuration, Plan);
            if (simpler != Smallest.Configuration && Fails(Smallest with { Configuration = simpler }))
                progress?.Invoke(this);
        }
    }

    /// <summary>Removes all incidents of a source at once, because most sources do not matter.</summary>
    private void LeaveOutSources(Action<Minimizer>? progress)
    {
        foreach (var source in Plan.Select(Source).Distinct().ToArray())
        {
            if (Fails(Smallest with { Plan = [.. Plan.Where(planned => Source(planned) != source)] }))
                progress?.Invoke(this);
        }

        static (Concern, int) Source(PlannedIncident planned) => (planned.Incident.Concern, planned.Incident.Lane);
    }

    /// <summary>Removes large groups of incidents first and single ones last (Zeller and Hildebrandt 2002).</summary>
    private void LeaveOutIncidents(Action<Minimizer>? progress)
    {
        for (var piece = Math.Max(1, Plan.Count / 2); piece >= 1; piece /= 2)
        {
            for (var from = 0; from < Plan.Count;)
            {
                if (Fails(Smallest with { Plan = Without(from, piece) }))
                    progress?.Invoke(this);
                else
                    from += piece;
            }
        }
    }

    private bool LeaveOutUnderOtherNoise(Action<Minimizer>? progress)
    {
        for (var from = 0; from < Plan.Count; from++)
        {
            for (var noise = 1UL; noise <= Noises; noise++)
            {
                if (!Fails(Smallest with { Plan = Without(from, 1), Noise = noise }))
                    continue;
                progress?.Invoke(this);
                return true;
            }
        }

        return false;
    }

    private PlannedIncident[] Without(int from, int count) => [.. Plan.Take(from), .. Plan.Skip(from + count)];

    private bool Fails(Schedule candidate)
    {
        Runs++;
        var result = Run(candidate, _escapes);
        if (!_isFailure(result))
            return false;
        // Drop the incidents after the failure.
        (Smallest, Failure) = (candidate with { Plan = result.Incidents }, result);
        return true;
    }

    private static SeedResult Run(Schedule schedule, EscapeDetector? escapes) =>
        Simulation.Run(schedule, escapes: escapes, recordsIncidents: true);
}
