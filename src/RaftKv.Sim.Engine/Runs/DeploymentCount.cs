namespace RaftKv.Sim;

/// <summary>How far seeds have got with the deployment of a service while the client worked.</summary>
/// <param name="Service">The name of the service.</param>
/// <param name="HasEqualBuilds">Whether both builds have the same assemblies.</param>
internal sealed record DeploymentCount(string Service, bool HasEqualBuilds)
{
    /// <summary>A rollback ends late, so a few seeds may all miss it by chance.</summary>
    private const int EnoughRollbacks = 5;

    public int Seeds { get; init; }

    /// <summary>The seeds in which all copies have run the new build.</summary>
    public int Finished { get; init; }

    public int PlannedRollbacks { get; init; }
    public int RolledBack { get; init; }

    /// <returns>One count for each service; null if there are none.</returns>
    public static IReadOnlyList<DeploymentCount>? Sum(IEnumerable<DeploymentCount> counts)
    {
        var sums = counts.GroupBy(count => count.Service).Select(group => group.First() with
        {
            Seeds = group.Sum(count => count.Seeds),
            Finished = group.Sum(count => count.Finished),
            PlannedRollbacks = group.Sum(count => count.PlannedRollbacks),
            RolledBack = group.Sum(count => count.RolledBack),
        }).ToList();
        return sums.Count == 0 ? null : sums;
    }

    /// <summary>Says what a whole test has missed; null: nothing. A single seed is only a replay.</summary>
    public static string? ProblemOf(IEnumerable<DeploymentCount>? sums)
    {
        foreach (var sum in sums ?? [])
        {
            var missed = sum switch
            {
                { Seeds: > 1, Finished: 0 } => "deployment",
                { PlannedRollbacks: >= EnoughRollbacks, RolledBack: 0 } => "rollback",
                _ => null,
            };
            if (missed is not null)
                return $"none of {sum.Seeds} seeds finished the {missed} of {sum.Service} while the client worked. "
                    + "Let the client work for longer, or deploy sooner with a shorter During or --duration.";
        }

        return null;
    }
}
