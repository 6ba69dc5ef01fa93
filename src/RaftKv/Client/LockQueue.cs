using System.Text;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// Takes locks. Everybody who wants a lock puts a key below its name, on a lease. The key that was created first has
/// the lock. Clients of etcd use the same keys.
/// </summary>
internal sealed class LockQueue(Clerk clerk)
{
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
        while (true)
        {
            var lease = await KeptLease.GrantAsync(clerk, time, cancellationToken);
            var isTaken = false;
            try
            {
                var put = KvRequest.Put(KeyInLine(name, lease.Id), default) with { Lease = lease.Id };
                var token = (await clerk.ExecuteAsync(put, cancellationToken)).Revision;
                while (true)
                {
                    var (line, revision) = await ReadLineAsync(name, token, cancellationToken);
                    if (!lease.IsAlive || line.Count == 0 || line[^1].CreateRevision != token)
                        break;
                    isTaken = line.Count == 1;
                    if (isTaken)
                        return (lease, token);
                    var left = Deadline.Until(clerk.Time, end);
                    if (left == TimeSpan.Zero)
                        return null;
                    var turn = left < Clerk.WatchTurn ? left : Clerk.WatchTurn;
                    await clerk.ReadEventsAsync(KvScan.Of(line[^2].Key), revision + 1, turn, cancellationToken);
                }
            }
            catch (KvRejectedException refused) when (
                refused.Refusal?.Reason is KvReason.LeaseNotFound or KvReason.Compacted)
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
    }

    private static KvKey KeyInLine(KvKey name, long lease) =>
        new([.. name.Span, .. Encoding.UTF8.GetBytes($"/{lease:x}")]);

    /// <summary>Reads the keys of a lock that were created up to a revision, in the order of their creation.</summary>
    private async Task<(IReadOnlyList<KvItem> Line, long Revision)> ReadLineAsync(
        KvKey name, long last, CancellationToken cancellationToken)
    {
        var line = new List<KvItem>();
        var range = new KvScan { Prefix = new KvKey([.. name.Span, (byte)'/']) };
        while (true)
        {
            var page = await clerk.ScanAsync(range, cancellationToken);
            // The name of another lock, or an ordinary key, can begin like the keys of this one.
            line.AddRange(page.Items.Where(
                item => item.CreateRevision <= last && item.Key == KeyInLine(name, item.Lease)));
            if (page.Next is null)
                return ([.. line.OrderBy(item => item.CreateRevision)], page.Revision);
            range = range with { From = page.Next, Revision = page.Revision };
        }
    }
}
