using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Refuses the write of a former owner of a lock by its fencing token.</summary>
internal static class Fencing
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var alice = store.CreateClerk();
        var bob = store.CreateClerk();
        await using var first = await alice.LockAsync("invoices");

        store.Disconnect(alice);
        await store.AdvanceAsync(TimeSpan.FromSeconds(11));
        await using var second = await bob.LockAsync("invoices");
        Console.WriteLine($"Bob's write is accepted: {await TryWriteAsync(bob, second.Token, "sent")}");

        store.Reconnect(alice);
        await store.AdvanceAsync(TimeSpan.FromSeconds(1));
        Console.WriteLine($"Alice's write is accepted: {await TryWriteAsync(alice, first.Token, "sending")}");
    }

    private static async Task<bool> TryWriteAsync(Clerk clerk, long token, string state)
    {
        // Values compare as bytes, hence the leading zeros. An absent key would fail the comparison, so create it.
        await clerk.CompareAndSwapAsync("jobs/token", expected: null, $"{token:D19}");
        var noLaterOwner = KvCompare.Of("jobs/token", KvRelation.Less, $"{token + 1:D19}");
        var result = await clerk.TransactAsync(new KvTransaction(
            Compares: [noLaterOwner],
            Then: [KvRequest.Put("jobs/token", $"{token:D19}"), KvRequest.Put("jobs/state", state)],
            Else: []));
        return result.Succeeded;
    }
}
