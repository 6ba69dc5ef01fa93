namespace RaftKv.Sim.Programs;

/// <summary>
/// Compares a failed deployment with runs of each build alone. Those restart the copies at the same times, so only the
/// change of the build makes the difference. A verdict never depends on the seeds that a worker has run before.
/// </summary>
/// <param name="run">Runs one request in the worker.</param>
internal sealed class ControlRuns(Func<WorkerRequest, SeedResult> run)
{
    private const string NoteStart = "\nNote: ";

    /// <summary>A request that fails now and then may not do so in the failed seed's own control runs.</summary>
    private static readonly ulong[] _furtherSeeds = [1, 2, 3, 4, 5];

    private static readonly BuildAge[] _builds = [BuildAge.Previous, BuildAge.New];

    private readonly Dictionary<(ProgramOptions, ulong Seed, BuildAge), IReadOnlyList<string>> _symptoms = [];
    private TimeSpan _cpu;

    public SeedResult Run(WorkerRequest request, ProgramOptions options)
    {
        _cpu = TimeSpan.Zero;
        var (last, result) = RunPastUsualFailures(request, options);
        // Reductions and the search for a cause make many runs, and show none of their messages.
        var isShown = request is { Branch: null, Until: null } && (request.RecordsTrace || !request.RecordsIncidents);
        var needsDiagnosis = result.Property is not (null or Deployment.MigrationSucceeds or Deployment.ListensAgain);
        if (isShown && result.Verdict == SeedVerdict.Failed && needsDiagnosis)
        {
            var parts = $"{result.Violation}".Split(NoteStart, 2);
            parts[0] += $"\n  {Diagnose(request, last.Options ?? options, result)}";
            result = result with { Violation = string.Join(NoteStart, parts) };
        }

        var hasNotes = isShown && result.Verdict == SeedVerdict.Passed;
        var counts = result.Deployments.Select(count => count with
        {
            Notes = [.. count.Notes.Where(note => hasNotes && ControlWith(note.Kind, options, request.Seed) is null)],
        });
        result = result with { Deployments = [.. counts] };
        return result with { CpuElsewhere = _cpu };
    }

    /// <summary>Repeats a run for as long as it meets a wait or a failure that needs no deployment.</summary>
    /// <returns>The last run.</returns>
    public (WorkerRequest Request, SeedResult Result) RunPastUsualFailures(
        WorkerRequest request, ProgramOptions options)
    {
        List<string> usual = [];
        while (true)
        {
            var result = RunOnce(request);
            IReadOnlyList<string>? found = WaitsOfStandbys(result, options);
            if (found is null && result.FailedSymptom is { } kind)
                found = ControlWith(kind, options, request.Seed);
            if (found is null)
                return (request, result);
            usual.AddRange(found);
            request = request with { Options = options with { UsualFailures = [.. usual] } };
        }
    }

    /// <summary>Returns the waits of a run that the previous build never gets past, either; null: none.</summary>
    private List<string>? WaitsOfStandbys(SeedResult result, ProgramOptions options)
    {
        List<string> usual = [.. result.UnexplainedWaits.Where(IsUsual)];
        return usual.Count > 0 ? usual : null;

        bool IsUsual(string wait) =>
            _furtherSeeds.Any(seed => SymptomsOf(options, seed, BuildAge.Previous).Contains(wait));
    }

    /// <summary>Returns all symptoms of the first control run that has a certain one; null: none has it.</summary>
    private IReadOnlyList<string>? ControlWith(string kind, ProgramOptions options, ulong ownSeed)
    {
        var controls =
            from seed in _furtherSeeds.Append(ownSeed)
            from build in _builds
            select SymptomsOf(options, seed, build);
        return controls.FirstOrDefault(kinds => kinds.Contains(kind));
    }

    private IReadOnlyList<string> SymptomsOf(ProgramOptions options, ulong seed, BuildAge build)
    {
        if (_symptoms.TryGetValue((options, seed, build), out var known))
            return known;
        var alone = options with { OnlyBuild = build, Faults = options.Faults & StopFaults.Harmless };
        var result = RunOnce(WorkerRequest.Of(alone.ScheduleOf(seed)) with { Options = alone });
        return _symptoms[(options, seed, build)] = result.SymptomKinds;
    }

    private string Diagnose(WorkerRequest request, ProgramOptions options, SeedResult failure)
    {
        if (!failure.HasDeploymentBegun)
            return "The failure does not need the deployment, which had not begun.";
        if (failure.Property == Symptoms.Property)
            return "The failure needs the deployment: with either build alone, nothing fails in this way.";
        var untraced = request with { RecordsTrace = false, RecordsValues = false };
        string? doubt = null;
        foreach (var build in _builds)
        {
            var control = RunOnce(untraced with { Options = options with { OnlyBuild = build } });
            var alone = $"with the {HostBuild.NameOf(build)} alone";
            if (control.Property == failure.Property)
                return $"The failure does not need the deployment: the seed also fails {alone} and the same restarts.";
            if (control.Verdict != SeedVerdict.Passed)
                doubt = $"The failure may need the deployment. But {alone}, the seed does not pass either: "
                    + control.Violation?.Split('\n')[0];
        }

        return doubt ?? "The failure needs the deployment: the seed passes with either build alone.";
    }

    private SeedResult RunOnce(WorkerRequest request)
    {
        var result = run(request);
        _cpu += result.CpuElsewhere;
        return result;
    }
}
