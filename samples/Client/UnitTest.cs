using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Lets a lease expire in a private store, without waiting for it.</summary>
internal static class UnitTest
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var lease = await store.Clerk.GrantLeaseAsync(TimeSpan.FromMinutes(5));
        await store.Clerk.ExecuteAsync(KvRequest.Put("session/7", "alice") with { Lease = lease.Id });
        Console.WriteLine(await store.Clerk.GetStringAsync("session/7"));
        await store.AdvanceAsync(TimeSpan.FromMinutes(6));
        Console.WriteLine(await store.Clerk.GetStringAsync("session/7") ?? "expired");
    }
}
