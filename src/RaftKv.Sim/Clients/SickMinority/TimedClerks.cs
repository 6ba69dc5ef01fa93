using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>What applications do with a Clerk. Each method runs until the check is over.</summary>
/// <remarks>The Clerks end with their simulated host.</remarks>
internal sealed class TimedClerks(SimWorld world, PlainCluster cluster, AvailabilityCheck check)
{
    private TimeProvider Time => cluster.ClientHost.Platform!.Time;

    public async Task CallSteadilyAsync()
    {
        var clerk = cluster.NewClerk(first: 0);
        var lease = await clerk.GrantLeaseAsync(TimeSpan.FromHours(1));
        var transaction = new KvTransaction([], [KvRequest.Put("other", "v"u8.ToArray())], []);
        while (!check.IsOver)
        {
            await TimeAsync("put", clerk.PutAsync("other", "v"));
            await TimeAsync("get", clerk.GetAsync("other"));
            await TimeAsync("transaction", clerk.TransactAsync(transaction));
            await TimeAsync("renewal", clerk.KeepLeaseAsync(lease.Id));
            await Task.Delay(cluster.Timeout * 3, Time);
        }
    }

    /// <summary>Only watches. So no write leads this Clerk to the leader.</summary>
    public async Task WatchAsync(int first, TimedEtcdClients writer)
    {
        var changes = new AwaitedChanges(world, check, $"the Clerk's watch that began at {cluster.Hosts[first]}");
        writer.FlagChanged += changes.Committed;
        await foreach (var change in cluster.NewClerk(first).WatchAsync(KvScan.Of(TimedEtcdClients.Flag), 1))
            changes.Received(change.Item.ModRevision, change.Item.Version);
    }

    /// <summary>Takes a lock, and lets a second Clerk wait for it until the first may release it.</summary>
    /// <returns>Whether the second one has the lock.</returns>
    public async Task<bool> HandLockOnAsync(int first, Task release)
    {
        const string Name = "of-clerks";
        var life = TimeSpan.FromHours(1);
        var held = await cluster.NewClerk(first).LockAsync(Name, life);
        var waiting = cluster.NewClerk(first).LockAsync(Name, life);
        await release;
        await held.DisposeAsync();
        return (await waiting).IsHeld;
    }

    private async Task TimeAsync<T>(string kind, ValueTask<T> call)
    {
        var end = check.Begin($"a Clerk's {kind}");
        await call;
        end();
    }
}
