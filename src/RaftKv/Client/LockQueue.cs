using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>Takes a lock for a Clerk. It keeps a lease alive while it waits in a <see cref="LockLine"/>.</summary>
internal sealed class LockQueue(Clerk clerk)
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
                    () => TakeLockAsync(name, wait, time ?? _lockTime, cancellationToken));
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
        // A stale read could miss our own key, or the revision of the first page.
        var line = new LockLine(name, request => clerk.ExecuteWithinAsync(
            request, TimeoutUntil(end, request.Time), cancellationToken,
            request.Operation == KvOperation.Scan ? ReadOptions.Default : null));
        var lateLeases = 0;
        while (lateLeases < LateLeases)
        {
            if (Deadline.Until(clerk.Time, end) == TimeSpan.Zero)
                lateLeases++;
            var lease = await KeptLease.GrantAsync(clerk, time, TimeoutUntil(end), cancellationToken);
            var isTaken = false;
            try
            {
                var put = KvRequest.Put(LockLine.KeyOf(name, lease.Id), default) with { Lease = lease.Id };
                var token = (await clerk.ExecuteWithinAsync(put, TimeoutUntil(end), cancellationToken)).Revision;
                var place = await line.WaitAsync(
                    put.Key, token, () => lease.IsAlive ? Deadline.Until(clerk.Time, end) : TimeSpan.Zero);
                if (!lease.IsAlive || !place.IsInLine)
                    continue;
                isTaken = place.Before is null;
                return isTaken ? (lease, token) : null;
            }
            catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.LeaseNotFound)
            {
                // We were too slow. Begin anew, as after the loss of the lease.
            }
            finally
            {
                // The others must not wait for somebody who has given up.
                if (!isTaken)
                    _ = lease.RevokeAsync();
            }
        }

        throw new ClerkUnavailableException(
            $"The lease for the lock {name} ends again and again before the servers have answered. Give the lock a "
            + "longer time.");
    }

    /// <summary>The time-out of one request: the rest of the caller's wait, but enough for a failover.</summary>
    /// <param name="end">The end of the caller's wait.</param>
    /// <param name="watchTime">How long a server may hold the request. The Clerk adds this to the time-out.</param>
    private TimeSpan? TimeoutUntil(long end, TimeSpan watchTime = default)
    {
        if (end == long.MaxValue)
            return null;
        var left = Deadline.Bounded(Deadline.Until(clerk.Time, end)) - watchTime;
        return left > clerk.ShortTimeout ? left : clerk.ShortTimeout;
    }
}
