namespace RaftKv.Sim;

/// <summary>The <see cref="Watchdog"/> has given up a run. Its thread may still compute.</summary>
/// <param name="name">The run, such as "seed 7".</param>
/// <param name="place">Where the run stands.</param>
/// <param name="verdict">Undecided if a signal has come before the limit.</param>
/// <param name="details">What the watchdog has seen.</param>
internal sealed class StuckException(string name, RunPlace place, SeedVerdict verdict, string details) : Exception
{
    private const string Property = "every event ends";

    public RunPlace Place => place;

    public SeedVerdict Verdict => verdict;

    public override string Message => $"{name} {verdict.ToString().ToLowerInvariant()}: {Violation}";

    private string Violation => $"{Property}: {details}";

    public SeedResult ResultOf(ulong seed) => new()
    {
        Seed = seed,
        Verdict = verdict,
        Property = Property,
        Violation = Violation,
        TraceHash = default,
        StuckAt = place,
    };
}
