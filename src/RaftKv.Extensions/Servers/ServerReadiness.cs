using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>The health check for a readiness probe. It has the worst result of its servers.</summary>
internal sealed class ServerReadiness(IReadOnlyList<ServerHost> hosts) : IHealthCheck
{
    /// <summary>The check of a voter includes those faults of a class that never hit all servers.</summary>
    public const string Query = $"{HealthProbe.VotersOnly}&exclude={ClassHealth.Check}";

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var results = await Task.WhenAll(hosts.Select(host => host.CheckAsync(context, Query))).ConfigureAwait(false);
        return results.MinBy(result => result.Status);
    }
}
