using System.Globalization;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Repeats an addition of unknown outcome. Its idempotency key keeps it from being applied twice.</summary>
internal static class AddOnce
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        store.LoseNextAnswer(clerk);
        try
        {
            await store.AdvanceUntilAsync(AddOnceAsync(clerk, "delivery-17", "stock/tea", 3));
        }
        catch (ClerkOutcomeUnknownException)
        {
            Console.WriteLine("the outcome is unknown, so we try again");
            store.Reconnect(clerk);
            await AddOnceAsync(clerk, "delivery-17", "stock/tea", 3);
        }

        Console.WriteLine($"{await clerk.GetStringAsync("stock/tea")} packets of tea");
    }

    private static async Task AddOnceAsync(Clerk clerk, string id, KvKey key, long amount)
    {
        var done = $"done/{id}";
        while (await clerk.GetStringAsync(done) is null)
        {
            var before = await clerk.GetStringAsync(key);
            var after = long.Parse(before ?? "0", CultureInfo.InvariantCulture) + amount;
            var result = await clerk.TransactAsync(new KvTransaction(
                Compares: [new KvCompare(done, expected: null), new KvCompare(key, expected: before)],
                Then: [KvRequest.Put(done, "yes"), KvRequest.Put(key, $"{after}")],
                Else: []));
            if (result.Succeeded)
                return;
        }
    }
}
