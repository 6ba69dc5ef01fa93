using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Aspire;

/// <summary>Tells the dashboard, and all who wait for a cluster, how it is.</summary>
internal static class ClusterState
{
    private static readonly TimeSpan _checkTimeout = TimeSpan.FromSeconds(3);

    /// <summary>A cluster runs while one of its servers does. It has failed if none of them has started.</summary>
    public static async Task FollowAsync(
        RaftKvResource cluster, ResourceNotificationService notifications, CancellationToken stop)
    {
        var states = cluster.Servers.ToDictionary(IResource (server) => server, string? (_) => null);
        var hasRun = false;
        await foreach (var change in notifications.WatchAsync(stop))
        {
            if (!states.TryGetValue(change.Resource, out var last) || last == change.Snapshot.State?.Text)
                continue;
            states[change.Resource] = change.Snapshot.State?.Text;
            var runs = states.ContainsValue(KnownResourceStates.Running);
            hasRun |= runs;
            var state = runs ? KnownResourceStates.Running
                : !states.Values.All(KnownResourceStates.TerminalStates.Contains!) ? KnownResourceStates.Starting
                : hasRun ? KnownResourceStates.Exited
                : KnownResourceStates.FailedToStart;
            await notifications.PublishUpdateAsync(cluster, snapshot => snapshot with { State = state });
        }
    }

    /// <summary>Checks that one of some servers follows a leader, or is one, and has no fault.</summary>
    public static async Task<HealthCheckResult> CheckAsync(
        RaftKvResource cluster, IEnumerable<int> ids, CancellationToken cancellationToken)
    {
        string[] addresses = [.. ids.Select(cluster.Files.AddressOf)];
        await using var clerk = RaftKvClient.Connect(
            new ClerkOptions { Endpoints = addresses, ClusterId = cluster.Name, AttemptTimeout = _checkTimeout });
        var problems = await Task.WhenAll(addresses.Select(ProblemAsync));
        return problems.Contains(null)
            ? HealthCheckResult.Healthy()
            : HealthCheckResult.Unhealthy(string.Join("; ", problems));

        async Task<string?> ProblemAsync(string address)
        {
            try
            {
                var status = await clerk.GetStatusAsync(address, cancellationToken);
                return status.Faults is [var fault, ..] ? $"{address}: {fault}"
                    : status.Leader == NodeId.None ? $"{address} knows no leader"
                    : null;
            }
            catch (KvRejectedException)
            {
                // It has users, and answers.
                return null;
            }
            catch (ClerkException failure)
            {
                return failure.Message;
            }
        }
    }
}
