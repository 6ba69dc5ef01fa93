using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>Takes a lock for a Clerk. It keeps a lease alive while it waits in a <see cref="LockQueueKeys"/>.</summary>
/// <param name="clerk">The Clerk.</param>
/// <param name="waiters">The callers of this Clerk that wait for locks.</param>
internal sealed class LockQueue(Clerk clerk, LockWaiters waiters)
{
    /// <summary>How many leases a caller may lose when its wait is over. One may fall victim to an election.</summary>
    private const int LateLeases = 3;

    private static readonly TimeSpan _lockTime = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="Clerk.TryLockAsync"/>
    public ValueTask<ClerkLock?> TryLockAsync(
        KvKey name, TimeSpan wait, TimeSpan? time, CancellationToken cancellationToken)
    {
        ClerkArguments.RequireSendable(name);
        if (wait != Timeout.InfiniteTimeSpan)
            ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero);
        return TakeAsync();

        async ValueTask<ClerkLock?> TakeAsync()
        {
            try
            {
                var taken = await clerk.OnLoopAsync(
                    () => TakeLockAsync(name, wait, time ?? _lockTime, cancellationToken)).OnLoopOrPool();
                return taken is var (lease, token) ? new ClerkLock(lease, token) : null;
            }
            catch (ClerkOutcomeUnknownException unknown)
            {
                // Nobody renews the lease any more, so the key disappears soon if it was written.
                throw unknown.InnerException ?? new ClerkUnavailableException(unknown.Message);
            }
        }
    }

    private async Task<(KeptLease Lease, long Token)?> TakeLockAsync(
        KvKey name, TimeSpan wait, TimeSpan time, CancellationToken cancellationToken)
    {
        var end = wait == Timeout.InfiniteTimeSpan ? long.MaxValue : Deadline.After(clerk.Time, wait);
        var claim = new Claim(name, end, cancellationToken);
        var lateLeases = 0;
        while (lateLeases < LateLeases)
        {
            if (Deadline.Until(clerk.Time, end) == TimeSpan.Zero)
                lateLeases++;
            if (await EnterAsync(claim, time) is not var (queue, lease, token))
                continue;
            var isTaken = false;
            try
            {
                if (await WaitAsync(claim, queue, lease, token) is not { IsQueued: true } position || !lease.IsAlive)
                    continue;
                isTaken = position.Before is null;
                return isTaken ? (lease, token) : null;
            }
            finally
            {
                // The others must not wait for somebody who has given up.
                if (isTaken)
                    lease.EndWaiting();
                else
                    _ = lease.RevokeAsync();
            }
        }

        throw new ClerkUnavailableException(
            $"The lease for the lock {name} ends again and again before the servers have answered. Give the lock a "
            + "longer time.");
    }

    /// <summary>Creates the caller's lease and its key.</summary>
    /// <returns><see langword="null"/> if the lease has ended before the key arrived.</returns>
    private async Task<(KvKey Queue, KeptLease Lease, long Token)?> EnterAsync(Claim claim, TimeSpan time)
    {
        using var permit = waiters.Arrivals.Request();
        await RequireAsync(permit, claim);
        var tagged = LockQueueKeys.Tagged(claim.Name);
        var grant = Clerk.GrantRequestFor(tagged, time);
        var lease = await KeptLease.GrantAsync(clerk, grant, TimeoutUntil(claim.End), waiters.Requests, claim.Stop);
        // A new Clerk knows this only after the grant.
        var queue = clerk.HasShards ? tagged : claim.Name;
        try
        {
            var put = KvRequest.Put(LockQueueKeys.KeyOf(queue, lease.Id), default) with { Lease = lease.Id };
            var result = await clerk.ExecuteWithinAsync(put, TimeoutUntil(claim.End), claim.Stop);
            return (queue, lease, result.Revision);
        }
        catch (Exception failure)
        {
            _ = lease.RevokeAsync();
            if (failure is KvRejectedException { Refusal.Reason: KvReason.LeaseNotFound })
                return null;
            throw;
        }
    }

    /// <summary>Waits until the caller's key is the first one, or is gone, or the caller has no more time.</summary>
    /// <returns><see langword="null"/> if the lease was lost behind another waiter of this Clerk.</returns>
    private async Task<LockQueueKeys.Position?> WaitAsync(Claim claim, KvKey queue, KeptLease lease, long token)
    {
        using var waiter = waiters.Add(queue, token);
        using (var stop = CancellationTokenSource.CreateLinkedTokenSource(claim.Stop, lease.Ended))
        {
            var timeout = claim.End == long.MaxValue ? Timeout.InfiniteTimeSpan : TimeLeft(claim.End);
            await waiter.IsFirst.WaitAsync(clerk.Time, timeout, stop.Token);
        }

        if (!lease.IsAlive)
            return null;
        var keys = new LockQueueKeys(queue, request => ReadAsync(request, claim));
        return await keys.WaitAsync(
            LockQueueKeys.KeyOf(queue, lease.Id), token,
            () => lease.IsAlive ? Deadline.Until(clerk.Time, claim.End) : TimeSpan.Zero);
    }

    private async ValueTask<KvResult> ReadAsync(KvRequest request, Claim claim)
    {
        // The connection has a separate limit for watches.
        if (request.Operation == KvOperation.Watch)
            return await clerk.ExecuteWithinAsync(request, TimeoutUntil(claim.End, request.Time), claim.Stop);
        using var permit = waiters.Requests.Request();
        await RequireAsync(permit, claim);
        // A stale read could miss our own key, or the revision of the first page.
        return await clerk.ExecuteWithinAsync(request, TimeoutUntil(claim.End), claim.Stop, ReadOptions.Default);
    }

    /// <summary>Waits for a permit as long as a request may take.</summary>
    private async Task RequireAsync(Permits.Permit permit, Claim claim)
    {
        if (permit.IsGranted)
            return;
        var timeout = clerk.TimeoutWithin(TimeoutUntil(claim.End));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(claim.Stop, clerk.Closing);
        await permit.Signal.WaitAsync(clerk.Time, timeout, stop.Token);
        claim.Stop.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(clerk.Closing.IsCancellationRequested, clerk);
        if (!permit.IsGranted)
        {
            throw new ClerkUnavailableException(
                $"A request for the lock {claim.Name} was not sent in time: the servers have not yet answered the "
                + "earlier requests of this Clerk for locks.");
        }
    }

    /// <summary>The timeout of one request: the rest of the caller's wait, but enough for a failover.</summary>
    /// <param name="end">The end of the caller's wait.</param>
    /// <param name="watchTime">How long a server may hold the request. The Clerk adds this to the timeout.</param>
    private TimeSpan? TimeoutUntil(long end, TimeSpan watchTime = default)
    {
        if (end == long.MaxValue)
            return null;
        var left = TimeLeft(end) - watchTime;
        return left > clerk.ShortTimeout ? left : clerk.ShortTimeout;
    }

    private TimeSpan TimeLeft(long end) => Deadline.Bounded(Deadline.Until(clerk.Time, end));

    /// <summary>One call for a lock.</summary>
    /// <param name="Name">The name of the lock.</param>
    /// <param name="End">The time stamp at which the caller gives up; the largest value: never.</param>
    /// <param name="Stop">The caller's token.</param>
    private sealed record Claim(KvKey Name, long End, CancellationToken Stop);
}
