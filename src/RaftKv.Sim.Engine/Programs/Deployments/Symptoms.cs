namespace RaftKv.Sim.Programs;

/// <summary>
/// The signs of an outage in a calm seed, which a client's retries would hide. They count in all services, because a
/// changed answer breaks the service that has asked. The <see cref="ControlRuns"/> later take back each failure and
/// note that also occurs without a deployment.
/// </summary>
internal sealed class Symptoms(ScenarioRun run, ProgramOptions options, IReadOnlyList<Deployment> deployments)
{
    public const string Property = "the deployment breaks no request";

    private const int MostKinds = 1000;

    private readonly SortedSet<string> _kinds = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<string, Symptom> _notes = [];
    private string? _failedKind;
    private long? _waitStartTicks;

    /// <summary>The longest pause that a deployment under way may cause; null: none has planned one.</summary>
    public TimeSpan? AllowedPause =>
        deployments.Where(each => each.HasBegun).Max(each => each.Service.Previous!.AllowedPause);

    /// <summary>Whether a symptom that occurs now may be blamed on a deployment.</summary>
    public bool AreJudged => options.OnlyBuild is null
        && deployments.Any(each => each.HasBegun && !each.Service.Previous!.AllowFailedRequests);

    public IEnumerable<Symptom> Notes => _notes.Values;

    /// <summary>Returns the service of a process; null if it drains, may fail, or is a client or a migration.</summary>
    public string? WatchedServiceOf(ProgramProcess process)
    {
        var service = options.Servers.FirstOrDefault(each => each.Hosts.Contains(process.Host.Node.Name));
        var isExcused = process.Signals.IsTerminating || service is { Previous.AllowFailedRequests: true };
        return isExcused ? null : service?.Name;
    }

    /// <summary>Records only that a kind has occurred. In a control run, that excuses it.</summary>
    public void Record(string kind)
    {
        if (_kinds.Count < MostKinds)
            _kinds.Add(kind);
    }

    /// <summary>Records a symptom that a correct deployment may have, too.</summary>
    public void Note(string kind, ProgramHost host, string text)
    {
        Record(kind);
        if (IsUnusual(kind) && _notes.Count < MostKinds)
            _notes[kind] = new Symptom(kind, run.Seed, $"on {host.Node}, {text}");
    }

    /// <summary>Records a symptom of a certain outage, and fails the seed if it may be the deployment's.</summary>
    public void Fail(
        string kind, ProgramHost host, string text, Exception? exception = null, long? waitStartTicks = null)
    {
        _kinds.Add(kind);
        if (!IsUnusual(kind) || run.World.Failure is not null)
            return;
        _failedKind = kind;
        _waitStartTicks = waitStartTicks;
        if (exception is not null)
            Witness.Current.Errors.KeepUnhandled(exception);
        run.World.Fail(Property, $"on {host.Node}, {text}");
    }

    public SeedResult AddTo(SeedResult result) => result with
    {
        SymptomKinds = [.. _kinds],
        FailedSymptom = _failedKind,
        WaitStartTicks = _waitStartTicks,
    };

    private bool IsUnusual(string kind) => AreJudged && options.UsualFailures?.Contains(kind) != true;
}
