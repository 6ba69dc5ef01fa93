using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>Checks whether the store answers. If it does not, the result has the last problem of each server.</summary>
internal sealed class RaftKvHealthCheck(Clerk clerk, TimeSpan timeout) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            await AskAsync(cancellationToken).OnLoopOrPool();
            return HealthCheckResult.Healthy();
        }
        catch (ClerkException failure)
        {
            return context.Failure(failure.Message);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return context.Failure("The servers answer, but no leader has named the members in time.");
        }
    }

    private async Task AskAsync(CancellationToken cancellationToken)
    {
        try
        {
            var reads = new ReadOptions { Timeout = timeout };
            await clerk.ReadAsync(KvRequest.Get("health"), reads, cancellationToken).OnLoopOrPool();
        }
        catch (KvRejectedException)
        {
            // This program may not read the key. Every server can say that, but only a leader names the members.
            using var deadline = new CancellationTokenSource(timeout, clerk.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
            await clerk.GetMembersAsync(either.Token).OnLoopOrPool();
        }
    }
}
