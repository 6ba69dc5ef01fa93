using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>Checks whether the store answers. If it does not, the result has the last problem of each server.</summary>
internal sealed class RaftKvHealthCheck(Clerk clerk, TimeSpan timeout) : IHealthCheck
{
    /// <summary>
    /// How long the other shards may take after the first one. Kubernetes gives a probe one second by default, and
    /// would restart an instance whose check waits for a shard that is down.
    /// </summary>
    private static readonly TimeSpan _leastWaitForShards = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(10);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (clerk.ShardCount is > 0 and var known)
            return await CheckShardsAsync(context, known, cancellationToken).OnLoopOrPool();
        // The first answer shows whether the store has shards. The read then goes on to a shard, which may be down.
        var whole = CheckOneKeyAsync(context, cancellationToken);
        while (!whole.IsCompleted && clerk.ShardCount == 0)
            await WaitAsync(whole, _pollInterval).OnLoopOrPool();
        var shards = clerk.ShardCount;
        var check = shards > 0 ? CheckShardsAsync(context, shards, cancellationToken) : whole;
        return await check.OnLoopOrPool();
    }

    /// <summary>A store of which any shard answers is only degraded, because a restart would not help.</summary>
    private async Task<HealthCheckResult> CheckShardsAsync(
        HealthCheckContext context, int shards, CancellationToken cancellationToken)
    {
        var began = clerk.Time.GetTimestamp();
        var probes = ShardProbes.Of(clerk, shards).Begin(timeout);
        Task<string?>[] reads = [.. probes.Select(probe => probe.Read)];
        await WaitForReadsAsync(isEnough: () => reads.Any(ShardProbes.HasAnswered)).OnLoopOrPool();
        if (!reads.Any(ShardProbes.HasAnswered))
            return context.Failure($"No shard answers. {await reads[0].OnLoopOrPool()}");

        // On a slow link, the other shards get as long again as the first one took.
        var firstAnswer = clerk.Time.GetElapsedTime(began);
        var end = firstAnswer + (firstAnswer > _leastWaitForShards ? firstAnswer : _leastWaitForShards);
        await WaitForReadsAsync(isEnough: () => clerk.Time.GetElapsedTime(began) >= end).OnLoopOrPool();
        int[] down = [.. probes.Where(probe => !ShardProbes.HasAnswered(probe.Read)).Select(probe => probe.Shard)];
        return down.Length == 0
            ? HealthCheckResult.Healthy()
            : HealthCheckResult.Degraded($"No answer from {ShardNames.Of(down)}; see `raftkv client status`.");

        async Task WaitForReadsAsync(Func<bool> isEnough)
        {
            while (!isEnough() && Array.Find(reads, read => !read.IsCompleted) is { } open)
            {
                await WaitAsync(open, _pollInterval).OnLoopOrPool();
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Waits for a task, but no longer than a time. <c>Task.WhenAny</c> would leave a Clerk's loop.</summary>
    private async Task WaitAsync(Task task, TimeSpan most)
    {
        var ended = new TaskCompletionSource();
        using var timer = clerk.Time.CreateTimer(_ => ended.TrySetResult(), null, most, Timeout.InfiniteTimeSpan);
        task.OnLoopOrPool().GetAwaiter().OnCompleted(() => ended.TrySetResult());
        await ended.Task.OnLoopOrPool();
    }

    private async Task<HealthCheckResult> CheckOneKeyAsync(
        HealthCheckContext context, CancellationToken cancellationToken)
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
        catch (KvRejectedException denial) when (!ClerkAccess.DeniesEverything(denial.Message))
        {
            // This program may not read the key. Every server can say that, but only a leader names the members.
            using var deadline = new CancellationTokenSource(timeout, clerk.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
            await clerk.GetMembersAsync(either.Token).OnLoopOrPool();
        }
    }
}
