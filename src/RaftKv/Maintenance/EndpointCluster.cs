using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Maintenance;

/// <summary>Finds out which cluster the endpoints of a Clerk belong to. Clusters may have the same name.</summary>
internal static class EndpointCluster
{
    /// <summary>Asks each server once for its status in a group.</summary>
    public static async Task<List<ServerAnswer>> AskAsync(
        Clerk clerk, GroupId group, IReadOnlyList<string> servers, CancellationToken cancellationToken)
    {
        await using var asking = clerk.For(group, servers);
        var questions = servers.Select(address => ServerAnswer.AskAsync(asking, address, cancellationToken));
        var answers = new List<ServerAnswer>();
        foreach (var asked in questions.ToArray())
            answers.Add(await asked);
        return answers;
    }

    /// <summary>The identity, as far as the endpoints tell it.</summary>
    /// <exception cref="ClerkRefusedException">The endpoints belong to different clusters.</exception>
    public static ClusterLife LifeOf(IReadOnlyList<ServerAnswer> answers)
    {
        if (Conflict(answers) is { } clusters)
            throw new ClerkRefusedException(
                $"The endpoints belong to different clusters of the same name: {clusters}. "
                + "Name the nodes of one cluster only.");
        return new ClusterLife(
            answers.Max(answer => answer.Status?.Configuration.Founding) ?? 0,
            answers.Max(answer => answer.Status?.Incarnation) ?? 0);
    }

    /// <summary>
    /// Lists the addresses of each cluster or incarnation, if there are several; otherwise <see langword="null"/>.
    /// </summary>
    public static string? Conflict(IReadOnlyList<ServerAnswer> answers) =>
        Conflict(answers, status => status.Configuration.Founding) ?? Conflict(answers, status => status.Incarnation);

    /// <summary>What to do about a conflict.</summary>
    public static string Remedy(IReadOnlyList<ServerAnswer> answers) =>
        Conflict(answers, status => status.Configuration.Founding) is not null
            ? "Correct the addresses, or stop the nodes of the other cluster."
            : "The cluster was created twice, or restored twice from one file, and each has its own writes. "
                + "Decide which incarnation to keep, and replace the nodes of the other one.";

    private static string? Conflict(IReadOnlyList<ServerAnswer> answers, Func<ServerStatus, ulong> identityOf)
    {
        string[] clusters =
        [
            .. from answer in answers
               let identity = answer.Status is { } status ? identityOf(status) : 0
               where identity != 0
               group answer.Address by identity into cluster
               select $"[{string.Join(", ", cluster)}]",
        ];
        return clusters.Length > 1 ? string.Join(" and ", clusters) : null;
    }
}
