using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>Checks whether the store answers.</summary>
internal sealed class RaftKvHealthCheck(Clerk clerk) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            await clerk.GetAsync("health", cancellationToken);
        }
        catch (KvRejectedException)
        {
            // This program may not read the key. Every server can say that, but only a leader names the members.
            await clerk.GetMembersAsync(cancellationToken);
        }

        return HealthCheckResult.Healthy();
    }
}
