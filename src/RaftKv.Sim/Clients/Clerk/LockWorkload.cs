using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>
/// Takes a lock with a lease, keeps it for some time, and releases it or forgets it. The model checks that the key is
/// free, and that no lease ends early.
/// </summary>
internal sealed class LockWorkload(SeedConfiguration configuration, Clerk clerk, TimeProvider time, int client)
{
    private readonly ReadOnlyMemory<byte> _name = ((KvKey)$"{client}").Bytes;

    /// <summary>Tries to take a lock once.</summary>
    public async Task AskAsync(IDecisions choose, CancellationToken cancellationToken)
    {
        KvKey key = choose.Choose("lock", 3) == 2 ? "lock1" : "lock0";
        var ttl = configuration.ElectionTimeout * (1 + (3 * choose.Choose("time to live", 3)));
        var lease = (await clerk.GrantLeaseAsync(ttl, cancellationToken: cancellationToken)).Id;
        var taken = await clerk.TransactAsync(
            new KvTransaction(
                [KvCompare.Of(key, KvTarget.CreateRevision, KvRelation.Equal, 0)],
                [KvRequest.Put(key, _name) with { Lease = lease }],
                []),
            cancellationToken);
        if (taken.Succeeded)
            await KeepAsync(choose, lease, ttl, cancellationToken);

        // Most owners release the lock. Some crash, or so it seems: then the lease ends by itself.
        if (choose.Choose("release", 4) == 0)
            return;
        await clerk.RevokeLeaseAsync(lease, cancellationToken);
    }

    private async Task KeepAsync(IDecisions choose, long lease, TimeSpan ttl, CancellationToken cancellationToken)
    {
        for (var renewals = choose.Choose("renewals", 6); renewals > 0; renewals--)
        {
            await Task.Delay(choose.Between("renewal", ttl / 8, ttl / 2), time, cancellationToken);
            if (await clerk.KeepLeaseAsync(lease, cancellationToken) is null)
                return;
        }
    }
}
