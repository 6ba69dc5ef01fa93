namespace RaftKv.Sim;

/// <summary>How far seeds have got with the deployment of a service while the client worked.</summary>
/// <param name="Service">The name of the service.</param>
/// <param name="HasEqualBuilds">Whether both builds have the same assemblies.</param>
internal sealed record DeploymentCount(string Service, bool HasEqualBuilds)
{
    /// <summary>A rollback ends late, so a few seeds may all miss it by chance.</summary>
    private const int EnoughRollbacks = 5;

    private const int MostNotes = 5;

    public int Seeds { get; init; }

    /// <summary>The seeds in which all copies have run the new build.</summary>
    public int Finished { get; init; }

    public int PlannedRollbacks { get; init; }
    public int RolledBack { get; init; }

    /// <summary>Whether a client has worked for as long as the deployment takes if no step has to wait.</summary>
    public bool OutlastsPlan { get; init; }

    public bool OutlastsPlannedRollback { get; init; }

    /// <summary>Whether the service has got any request to ASP.NET Core other than a probe.</summary>
    public bool HasRequests { get; init; }

    /// <summary>The requests that the previous build has served after the migration.</summary>
    public long ServedByPrevious { get; init; }

    public long ServedByNew { get; init; }

    /// <summary>Whether the service listens. The simulator cannot see the work of one that does not.</summary>
    public bool HasPort { get; init; }

    /// <summary>Whether the new build has answered a caller, in any protocol. Probes do not count.</summary>
    public bool HasNewBuildServed { get; init; }

    /// <summary>The symptoms that fail no seed, although neither build has them alone.</summary>
    public IReadOnlyList<Symptom> Notes { get; init; } = [];

    /// <summary>The stage whose end the client has missed in all seeds. A single seed is only a replay.</summary>
    internal (string Stage, bool IsDueToWaits)? Missed => this switch
    {
        { Seeds: > 1, Finished: 0 } => ("deployment", OutlastsPlan),
        { PlannedRollbacks: >= EnoughRollbacks, RolledBack: 0 } => ("rollback", OutlastsPlannedRollback),
        _ => null,
    };

    /// <summary>Whether the client has missed the deployment, and nobody has tested the new build.</summary>
    internal bool IsUntested => this is { Seeds: > 1, Finished: 0, HasPort: true, HasNewBuildServed: false };

    /// <returns>One count for each service; null if there are none.</returns>
    public static IReadOnlyList<DeploymentCount>? Sum(IEnumerable<DeploymentCount> counts)
    {
        var sums = counts.GroupBy(count => count.Service).Select(group => group.First() with
        {
            Seeds = group.Sum(count => count.Seeds),
            Finished = group.Sum(count => count.Finished),
            PlannedRollbacks = group.Sum(count => count.PlannedRollbacks),
            RolledBack = group.Sum(count => count.RolledBack),
            OutlastsPlan = group.Any(count => count.OutlastsPlan),
            OutlastsPlannedRollback = group.Any(count => count.OutlastsPlannedRollback),
            HasRequests = group.Any(count => count.HasRequests),
            ServedByPrevious = group.Sum(count => count.ServedByPrevious),
            ServedByNew = group.Sum(count => count.ServedByNew),
            HasPort = group.Any(count => count.HasPort),
            HasNewBuildServed = group.Any(count => count.HasNewBuildServed),
            Notes =
            [
                .. group.SelectMany(count => count.Notes).OrderBy(note => note.Seed)
                    .DistinctBy(note => note.Kind).Take(MostNotes),
            ],
        }).ToList();
        return sums.Count == 0 ? null : sums;
    }

    /// <summary>Says what a whole test has missed; null: nothing.</summary>
    public static string? ProblemOf(IEnumerable<DeploymentCount>? sums)
    {
        foreach (var sum in sums ?? [])
        {
            if (sum.Missed is (var missed, IsDueToWaits: false))
                return $"none of {sum.Seeds} seeds finished the {missed} of {sum.Service} while the client worked. "
                    + "Let the client work for longer, or deploy sooner with a shorter During or --duration.";
            if (sum.IsUntested)
                return $"none of {sum.Seeds} seeds finished the deployment of {sum.Service} while the client worked, "
                    + "and the new build has served nothing. The deployment had to wait for a start or a migration, "
                    + "so let the client work that much longer.";
        }

        return null;
    }
}
