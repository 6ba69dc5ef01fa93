namespace RaftKv.Torture.Drills;

/// <summary>
/// Runs one drill on this build and on its controls at the same time, so that all meet the same load. It repeats the
/// drill while a count has been worse than a control's in every run that could be compared.
/// </summary>
internal sealed class Comparison
{
    /// <summary>A count fails if it is worse in so many runs of as many.</summary>
    public const int RunsToFail = 3;

    private const int MostRuns = 5;

    private readonly IReadOnlyDictionary<(string Drill, Count Count), string> _excuses;

    // For each contestant, its outcomes by the number of the run. It takes part until it is decided.
    private readonly Dictionary<Contestant, List<Outcome>> _outcomes;
    private readonly Contestant _build;

    /// <param name="drill">The drill.</param>
    /// <param name="contestants">This build, and then its controls.</param>
    /// <param name="excuses">See <see cref="DrillFiles.Excused"/>.</param>
    public Comparison(
        Drill drill, IReadOnlyList<Contestant> contestants,
        IReadOnlyDictionary<(string Drill, Count Count), string> excuses)
    {
        Drill = drill;
        Contestants = contestants;
        _excuses = excuses;
        _build = contestants[0];
        _outcomes = contestants.ToDictionary(contestant => contestant, _ => new List<Outcome>());
    }

    public Drill Drill { get; }

    public IReadOnlyList<Contestant> Contestants { get; }

    /// <summary>The controls with which too few runs could be compared.</summary>
    public IReadOnlyList<Contestant> Undecided => [.. Controls.Where(control => !IsDecided(control))];

    public bool HasFailed => Controls.Any(control => IsDecided(control) && Suspects(control).Any());

    private IEnumerable<Contestant> Controls => Contestants.Skip(1);

    public async Task RunAsync()
    {
        for (var run = 1; run <= MostRuns && Undecided is [_, ..] undecided; run++)
        {
            await Task.WhenAll(undecided.Prepend(_build).Select(
                async contestant => _outcomes[contestant].Add(await contestant.RunAsync(Drill, run))));
        }
    }

    public IReadOnlyList<Outcome> OutcomesOf(Contestant contestant) => _outcomes[contestant];

    /// <summary>Words the verdict on a count. It is empty for one that is no worse.</summary>
    public string VerdictOn(Count count)
    {
        var better = Controls.Where(control => IsAlwaysWorse(count, control)).ToList();
        return better.Count == 0 ? ""
            : _excuses.TryGetValue((Drill.Name, count), out var gain) ? $"excused: {gain}"
            : better.FindAll(IsDecided) is [_, ..] decided
                ? $"FAILED: worse than {string.Join(" and ", decided.Select(control => control.Name))}"
            : "no verdict";
    }

    private List<(Outcome Own, Outcome Other)> Pairs(Contestant control) =>
        [.. _outcomes[_build].Zip(_outcomes[control]).Where(pair => CanCompare(pair.First, pair.Second))];

    /// <summary>A stall only adds harm. So this build's run counts in spite of one, if it is no worse.</summary>
    private bool CanCompare(Outcome own, Outcome other) => (own.Problem ?? other.Problem ?? other.Stall) is null
        && (own.Stall is null || own.Counts.Keys.All(count => IsExcused(count) || !IsWorse(count, own, other)));

    private bool IsExcused(Count count) => _excuses.ContainsKey((Drill.Name, count));

    private static bool IsWorse(Count count, Outcome own, Outcome other) => own[count] > other[count] + count.Margin;

    private bool IsAlwaysWorse(Count count, Contestant control) => Pairs(control) is [_, ..] pairs
        && pairs.TrueForAll(pair => IsWorse(count, pair.Own, pair.Other));

    private IEnumerable<Count> Suspects(Contestant control) => _outcomes[_build].SelectMany(own => own.Counts.Keys)
        .Where(count => !IsExcused(count) && IsAlwaysWorse(count, control));

    private bool IsDecided(Contestant control) => Pairs(control).Count >= (Suspects(control).Any() ? RunsToFail : 1);
}
