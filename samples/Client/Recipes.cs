using System.Globalization;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Adds to a counter, deletes a prefix, and follows one across a compaction.</summary>
internal static class Recipes
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        await using var stock = FollowAsync(clerk, "stock/").GetAsyncEnumerator();
        await stock.MoveNextAsync();

        await Task.WhenAll(AddAsync(clerk, "stock/tea", 3), AddAsync(clerk, "stock/tea", 4));
        var revision = await clerk.PutAsync("stock/milk", "1");
        await clerk.ExecuteAsync(KvRequest.Compact(revision));
        await stock.MoveNextAsync();
        Console.WriteLine($"{stock.Current["stock/tea"]} packets of tea");

        var deleted = await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { Prefix = "stock/" }));
        Console.WriteLine($"{deleted.Page?.Count} keys deleted");
    }

    private static async Task AddAsync(Clerk clerk, KvKey key, long amount) =>
        await clerk.UpdateStringAsync(key, text => $"{long.Parse(text ?? "0", CultureInfo.InvariantCulture) + amount}");

    private static async IAsyncEnumerable<IReadOnlyDictionary<KvKey, string>> FollowAsync(Clerk clerk, string prefix)
    {
        var range = new KvScan { Prefix = prefix };
        var keys = new Dictionary<KvKey, string>();
        long? next = null;
        while (true)
        {
            try
            {
                next = next is { } revision ? await ApplyChangesAsync(revision) : await ReadAllAsync();
            }
            catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.Compacted)
            {
                next = null;
                continue;
            }

            yield return keys;
        }

        async Task<long> ReadAllAsync()
        {
            keys.Clear();
            var page = await clerk.ScanAsync(range);
            var revision = page.Revision;
            while (true)
            {
                foreach (var item in page.Items)
                    keys[item.Key] = item.GetString();
                if (page.Next is not { } from)
                    return revision + 1;
                page = await clerk.ScanAsync(range with { From = from, Revision = revision });
            }
        }

        async Task<long> ApplyChangesAsync(long revision)
        {
            var events = await clerk.ReadEventsAsync(range, revision, wait: TimeSpan.FromSeconds(10));
            foreach (var change in events.Changes)
            {
                if (change.IsDelete)
                    keys.Remove(change.Key);
                else
                    keys[change.Key] = change.Item.GetString();
            }

            return events.Revision + 1;
        }
    }
}
