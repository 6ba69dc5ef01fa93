using RaftKv.Client;

namespace Samples;

/// <summary>Lets one client of a private store lose its lock.</summary>
internal static class LostLock
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var rival = store.CreateClerk();
        await using var first = await store.Clerk.LockAsync("printer");
        store.Disconnect(store.Clerk);
        await store.AdvanceAsync(TimeSpan.FromSeconds(11));
        await using var second = await rival.LockAsync("printer");
        Console.WriteLine($"still held: {first.IsHeld}, greater token: {second.Token > first.Token}");
    }
}
