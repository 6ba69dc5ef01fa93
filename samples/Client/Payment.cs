using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Repeats a write of unknown outcome. Its idempotency key keeps it from being applied twice.</summary>
internal static class Payment
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        store.LoseNextAnswer(clerk);
        try
        {
            await store.AdvanceUntilAsync(PayOnceAsync(clerk, "order-7", "12.50"));
        }
        catch (ClerkOutcomeUnknownException)
        {
            store.Reconnect(clerk);
            Console.WriteLine($"paid by the retry: {await PayOnceAsync(clerk, "order-7", "12.50")}");
        }

        Console.Write(await clerk.GetStringAsync("ledger"));
    }

    private static async Task<bool> PayOnceAsync(Clerk clerk, string id, string amount)
    {
        var result = await clerk.TransactAsync(new KvTransaction(
            Compares: [KvCompare.Of($"paid/{id}", KvTarget.Version, KvRelation.Equal, 0)],
            Then: [KvRequest.Put($"paid/{id}", amount), KvRequest.Append("ledger", $"{id} {amount}\n")],
            Else: []));
        return result.Succeeded;
    }
}
