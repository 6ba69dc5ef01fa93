using System.Text.Json.Serialization;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary>How the seeds of a sweep have met one <see cref="Expectation"/>.</summary>
/// <param name="Seeds">The seeds that have tried.</param>
/// <param name="Problem">What has happened instead in one of them; null: some seed has succeeded.</param>
internal sealed record ExpectationCount(long Seeds, string? Problem)
{
    /// <summary>Faults alone can explain the failures of fewer seeds.</summary>
    public const int FewestSeeds = 20;

    /// <inheritdoc cref="Expectation.IsAdvice"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsAdvice { get; init; }

    [JsonIgnore]
    public bool IsMissed => Problem is not null && Seeds >= FewestSeeds;

    /// <summary>Adds this count to the sum of its name. The order of such calls does not matter.</summary>
    public void AddTo(IDictionary<string, ExpectationCount> sums, string name) =>
        sums[name] = !sums.TryGetValue(name, out var sum) ? this : this with
        {
            Seeds = Seeds + sum.Seeds,
            Problem = string.CompareOrdinal(Problem, sum.Problem) < 0 ? Problem : sum.Problem,
        };
}
