using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Maintenance;

/// <summary>Finds out which cluster the endpoints of a Clerk belong to. Clusters may have the same name.</summary>
internal static class EndpointCluster
{
    /// <summary>Asks each endpoint once.</summary>
    /// <returns>The <see cref="Configuration.Founding"/>; 0 if no endpoint tells it.</returns>
    /// <exception cref="ClerkRefusedException">The endpoints belong to different clusters.</exception>
    public static async Task<ulong> FindAsync(Clerk clerk, CancellationToken cancellationToken)
    {
        await using var first = clerk.For(GroupId.First, clerk.Endpoints);
        var answers = new List<(string Address, ulong Founding)>();
        foreach (var asked in clerk.Endpoints.Select(AskAsync).ToArray())
            answers.Add(await asked);
        var clusters = answers.Where(answer => answer.Founding != 0)
            .GroupBy(answer => answer.Founding, answer => answer.Address).ToArray();
        return clusters.Length <= 1
            ? clusters.FirstOrDefault()?.Key ?? 0
            : throw new ClerkRefusedException(
                "The endpoints belong to different clusters of the same name: "
                + $"{string.Join(" and ", clusters.Select(cluster => $"[{string.Join(", ", cluster)}]"))}. "
                + "Name the nodes of one cluster only.");

        async Task<(string Address, ulong Founding)> AskAsync(string address)
        {
            try
            {
                return (address, (await first.GetStatusAsync(address, cancellationToken)).Configuration.Founding);
            }
            catch (ClerkException)
            {
                return (address, 0);
            }
        }
    }
}
