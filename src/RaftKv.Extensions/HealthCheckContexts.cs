using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace RaftKv.Extensions;

/// <summary>The results that our health checks share.</summary>
internal static class HealthCheckContexts
{
    /// <summary>A failure with the status that the program has chosen. A direct call has no registration.</summary>
    public static HealthCheckResult Failure(this HealthCheckContext? context, string description) =>
        new(context?.Registration?.FailureStatus ?? HealthStatus.Unhealthy, description);
}
