using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using static RaftKv.Torture.Loads.LoadStore;

namespace RaftKv.Torture.Loads;

/// <summary>The recipes of the services <c>Lease</c>, <c>Lock</c> and <c>Election</c>.</summary>
internal static class LeaseRecipes
{
    public static IEnumerable<Recipe> All =>
    [
        Recipe.Many("Lease/LeaseGrant", 250, new LeaseGrantRequest { TTL = 2 }),
        new("Lease/LeaseRevoke", "keys", 100, RevokeAsync),
        Recipe.Many("Lease/LeaseKeepAlive", 250, (store, _) => RenewAsync(store, renewals: 1)),
        new("Lease/LeaseKeepAlive", "renewals", 1, (store, size) => RenewAsync(store, size.Of(2_000))),
        Recipe.Spread("Lease/LeaseKeepAlive", 1, (store, _) => RenewAsync(store, renewals: 150)),
        new("Lease/LeaseTimeToLive", "keys", 200, ListKeysAsync),
        new("Lease/LeaseLeases", "leases", 24, ListAsync),
        Recipe.Many("Lock/Lock", 100, LockAsync),
        Recipe.Spread("Lock/Lock", 1, LockAsync),
        Recipe.Many("Lock/Unlock", 250, new UnlockRequest { Key = Scratch("lock/1") }),
        Recipe.Many("Election/Campaign", 100, (store, size) =>
            QueueAsync(store, size, (name, lease) => new CampaignRequest { Name = name, Lease = lease })),
        Recipe.Many("Election/Proclaim", 250, async (store, _) =>
            new(new ProclaimRequest { Leader = await ElectAsync(store), Value = Bytes("value") })),
        Recipe.Many("Election/Resign", 250, async (store, _) =>
            new(new ResignRequest { Leader = await ElectAsync(store) })),
        new("Election/Leader", "large-value", 200, ReadLeaderAsync),
        new("Election/Observe", "large-value", 100, async (store, size) =>
            await ReadLeaderAsync(store, size) with { StaysOpen = true }),
    ];

    private static async Task<Workload> RevokeAsync(LoadStore store, LoadSize size) =>
        new(new LeaseRevokeRequest { ID = await store.LeaseWithKeysAsync(size.Of(2_000), keyBytes: 20) })
        {
            Error = "lease not found",
        };

    private static async Task<Workload> RenewAsync(LoadStore store, int renewals)
    {
        await store.LeasesAsync(1);
        return new(new LeaseKeepAliveRequest { ID = 1 }) { RequestsPerCall = renewals, AnswerBytes = 20 * renewals };
    }

    private static async Task<Workload> ListKeysAsync(LoadStore store, LoadSize size)
    {
        const int KeyBytes = 900;
        var keys = size.Of(300);
        var lease = await store.LeaseWithKeysAsync(keys, KeyBytes);
        return new(new LeaseTimeToLiveRequest { ID = lease, Keys = true }) { AnswerBytes = keys * KeyBytes };
    }

    private static async Task<Workload> ListAsync(LoadStore store, LoadSize size)
    {
        var leases = size.Of(ManyLeases);
        await store.LeasesAsync(leases);
        return new(new LeaseLeasesRequest()) { AnswerBytes = 4 * leases };
    }

    private static Task<Workload> LockAsync(LoadStore store, LoadSize size) =>
        QueueAsync(store, size, (name, lease) => new LockRequest { Name = name, Lease = lease });

    /// <summary>Each client has its own name. One of its calls gets that, and the others wait.</summary>
    private static async Task<Workload> QueueAsync(
        LoadStore store, LoadSize size, Func<ByteString, long, IMessage> request)
    {
        await store.LeasesAsync(size.Calls);
        return new(call => request(Scratch($"name{call / size.Calls}"), 1 + (call % size.Calls))) { StaysOpen = true };
    }

    private static async Task<LeaderKey> ElectAsync(LoadStore store)
    {
        var key = Scratch("election/1");
        return new LeaderKey { Name = Scratch("election"), Key = key, Rev = await store.PutAsync(key, bytes: 1) };
    }

    private static async Task<Workload> ReadLeaderAsync(LoadStore store, LoadSize size)
    {
        var bytes = size.Of(LargeBytes);
        return new(new LeaderRequest { Name = Bytes(await store.KeysAsync(1, bytes)) }) { AnswerBytes = bytes };
    }
}
