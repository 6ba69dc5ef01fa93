using RaftKv.Client;

namespace Samples;

/// <summary>Tells a write that has failed from one whose outcome is unknown.</summary>
internal static class Seat
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;

        store.Disconnect(clerk);
        Console.WriteLine(await store.AdvanceUntilAsync(BookAsync(clerk, "seat/12", "alice")));

        store.Reconnect(clerk);
        store.LoseNextAnswer(clerk);
        Console.WriteLine(await store.AdvanceUntilAsync(BookAsync(clerk, "seat/12", "alice")));

        store.Reconnect(clerk);
        Console.WriteLine(await store.AdvanceUntilAsync(BookAsync(clerk, "seat/12", "alice")));
    }

    private static async Task<string> BookAsync(Clerk clerk, string seat, string guest)
    {
        try
        {
            var swap = await clerk.CompareAndSwapAsync(seat, expected: null, guest);
            return swap.Swapped || swap.GetString() == guest ? "the seat is yours" : "the seat is taken";
        }
        catch (ClerkOutcomeUnknownException)
        {
            return "the seat may be yours, so please ask again";
        }
        catch (ClerkException)
        {
            return "nothing was booked";
        }
    }
}
