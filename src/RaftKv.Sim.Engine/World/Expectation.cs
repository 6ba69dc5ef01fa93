namespace RaftKv.Sim.World;

/// <summary>
/// Something that a scenario has tried in one run, and that must succeed in some run of a sweep. Otherwise the sweep
/// has not tested what its author believes.
/// </summary>
/// <param name="Name">The same in each run, such as "server serves Get".</param>
/// <param name="Problem">What has happened instead; null: it has succeeded in this run.</param>
internal sealed record Expectation(string Name, string? Problem)
{
    /// <summary>True if a correct test may miss it, too. Then a sweep only warns.</summary>
    public bool IsAdvice { get; init; }
}
