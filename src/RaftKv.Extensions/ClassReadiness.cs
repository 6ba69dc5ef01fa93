using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>The health check of <see cref="ReplicatedHealthServices.AddReplicatedReadiness{T}"/>.</summary>
internal sealed class ClassReadiness(ClassHost host) : IHealthCheck
{
    /// <summary>The check of a voter includes those faults of the class that never hit all servers.</summary>
    public const string Query = $"{HealthProbe.VotersOnly}&exclude={ClassHealth.Check}";

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) => host.CheckAsync(context, Query);
}
