using System.Globalization;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Lets two callers add to one counter at the same time.</summary>
internal static class Recipes
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        await Task.WhenAll(AddAsync(clerk, "stock/tea", 3), AddAsync(clerk, "stock/tea", 4));
        Console.WriteLine($"{await clerk.GetStringAsync("stock/tea")} packets of tea");
    }

    private static async Task AddAsync(Clerk clerk, KvKey key, long amount) =>
        await clerk.UpdateStringAsync(key, text => $"{long.Parse(text ?? "0", CultureInfo.InvariantCulture) + amount}");
}
