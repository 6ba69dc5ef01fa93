using RaftKv.Client;

namespace Samples;

/// <summary>Lets one client of a private store lose the answer to a write.</summary>
internal static class LostAnswer
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var shop = store.CreateClerk();
        store.LoseNextAnswer(shop);
        try
        {
            await store.AdvanceUntilAsync(shop.UpdateStringAsync("order/7", state => state ?? "paid"));
        }
        catch (ClerkOutcomeUnknownException)
        {
            Console.WriteLine($"no answer, but the order is {await store.Clerk.GetStringAsync("order/7")}");
        }
    }
}
