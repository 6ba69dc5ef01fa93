using System.Text.Encodings.Web;
using System.Text.Json.Nodes;

namespace RaftKv.Server;

/// <summary>The result of one check.</summary>
/// <param name="Check">A short name for the check.</param>
/// <param name="Problem">What is wrong and what to do; <see langword="null"/> if the check has passed.</param>
internal readonly record struct HealthResult(string Check, string? Problem)
{
    /// <summary>How a report words the failure.</summary>
    public string Failure { get; init; } = $"{Check} failed: {Problem}";

    /// <summary>Whether the other members have the problem, too. Then it makes no node unready.</summary>
    public bool IsShared { get; init; }
}

/// <summary>The results of all checks of a node.</summary>
internal sealed record HealthReport(IReadOnlyList<HealthResult> Results)
{
    /// <summary>Whether all checks have passed.</summary>
    public bool IsHealthy => Results.All(result => result.Problem is null);

    /// <summary>The problems that <see cref="ForReadiness"/> has let pass.</summary>
    public IReadOnlyList<string> SharedProblems { get; private init; } = [];

    /// <summary>The HTTP status for probes.</summary>
    public int HttpStatus => IsHealthy ? 200 : 503;

    /// <summary>Lets shared problems pass, or a load balancer would drop all members at once.</summary>
    public HealthReport ForReadiness() =>
        new([.. Results.Select(result => result.IsShared ? new HealthResult(result.Check, null) : result)])
        {
            SharedProblems = [.. Results.Where(result => result.IsShared).Select(result => result.Failure)],
        };

    /// <summary>A line for each check, as etcd's <c>/livez</c> and <c>/readyz</c> have.</summary>
    public string ToText() => string.Concat(Results.Select(
        result => result.Problem is null ? $"[+]{result.Check} ok\n" : $"[-]{result.Failure}\n"));

    /// <summary>The answer of etcd's <c>/health</c>.</summary>
    public string ToJson() => new JsonObject
    {
        ["health"] = IsHealthy ? "true" : "false",
        ["reason"] = string.Join(
            "; ", Results.Where(result => result.Problem is not null).Select(result => result.Failure)),
    }.ToJsonString(new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }) + "\n";
}
