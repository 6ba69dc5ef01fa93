using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>Grants, renews, reads and revokes leases. The clients of a store share them.</summary>
internal sealed class LeaseOperations
{
    // Nobody renews the lease of a lock but its owner: the check of the lock counts its time.
    private readonly HashSet<long> _granted = [];

    /// <summary>Grants a lease, puts keys on it, and renews it a few times, some of them at the last moment.</summary>
    public async Task GrantAsync(Job job)
    {
        var (ttl, id) = (job.Draw.Time(0, 6) + TimeSpan.FromMilliseconds(1), job.Draw.Any(0, 0, 1, 2, 3));
        var shorter = TimeSpan.FromTicks(job.Draw.Any(0, 9_000));
        var key = DrawKey(job);
        var lease = await job.CallAsync(
            KvRequest.GrantLease(ttl, key is null ? id : 0),
            () => key is null
                ? job.Clerk.GrantLeaseAsync(ttl - shorter, id, job.Token)
                : job.Clerk.GrantLeaseForAsync(key, ttl - shorter, job.Token),
            (granted, result) => granted == result.Leases![0]);
        _granted.Add(lease.Id);
        for (var keys = job.Draw.Any(0, 1, 1, 2); keys > 0; keys--)
            await job.ExecuteAsync(KvRequest.Put(job.Draw.Key(), job.Draw.Value()) with { Lease = lease.Id });
        for (var renewals = job.Draw.Any(0, 0, 1, 2); renewals > 0; renewals--)
        {
            await job.WaitAsync(ttl * job.Draw.Any(1, 2, 3) / 3, job.Token);
            await KeepAsync(job, lease.Id);
        }
    }

    /// <summary>Lets the Clerk renew a lease. It must not claim a lease that has expired.</summary>
    public static async Task HoldAsync(Job job)
    {
        var ttl = job.Draw.Time(3, 6);
        job.Announce($"hold a lease of {Seconds.Duration(ttl)}");
        job.MayBeRejected = true;
        await using var held = DrawKey(job) is { } key
            ? await job.Clerk.HoldLeaseForAsync(key, ttl, job.Token)
            : await job.Clerk.HoldLeaseAsync(ttl, job.Token);
        var oracle = job.Store.OracleOfLease(held.Id);
        var lease = oracle.Leases.GetValueOrDefault(held.Id);
        await job.WaitAsync(ttl * 3 / 2);
        // The Clerk counts four fifths of the time, so a server's clock may be a quarter too fast.
        var hasExpired = lease is { HasExpired: true, IsAttacked: false } && oracle.FastestPercent <= 120;
        job.Require(!hasExpired || !held.IsAlive, "a held lease lives", "claims it, but it has expired");
        var isLost = held.Lost.IsCancellationRequested;
        job.Require(!isLost || !held.IsAlive, "a held lease lives", "claims it, but has reported its loss");
    }

    public Task KeepAsync(Job job) => KeepAsync(job, job.Draw.Lease(_granted.Contains));

    /// <summary>Revokes any lease, even that of a lock.</summary>
    public static Task RevokeAsync(Job job)
    {
        var id = job.Draw.Lease();
        job.Store.OracleOfLease(id).Leases.GetValueOrDefault(id)?.IsAttacked = true;
        return job.CallAsync(
            KvRequest.RevokeLease(id), () => job.Clerk.RevokeLeaseAsync(id, job.Token),
            (existed, result) => existed == result.Succeeded);
    }

    public static Task ReadAsync(Job job)
    {
        var id = job.Draw.Lease();
        return job.Draw.OneIn(3)
            ? job.CallAsync(
                KvRequest.ReadLeases(), () => job.Clerk.GetLeasesAsync(job.Token),
                (leases, result) => leases.SequenceEqual(result.Leases ?? []))
            : job.CallAsync(
                KvRequest.ReadLeases(id), () => job.Clerk.GetLeaseAsync(id, job.Token),
                (lease, result) => lease == result.Leases?.SingleOrDefault());
    }

    /// <summary>The key for a grant, as a new object. Some grants lack it, and shards must refuse those.</summary>
    private static KvKey? DrawKey(Job job) =>
        job.Store.IsSharded && !job.Draw.OneIn(8) ? new KvKey(job.Draw.Key().Span) : null;

    private static Task<TimeSpan?> KeepAsync(Job job, long id) => job.CallAsync(
        KvRequest.RenewLease(id), () => job.Clerk.KeepLeaseAsync(id, job.Token),
        (time, result) => time == result.Leases?.SingleOrDefault()?.Ttl);
}
