using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Keeps a copy of the keys with a prefix, even across a compaction.</summary>
internal static class Follow
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        await using var stock = FollowAsync(clerk, "stock/").GetAsyncEnumerator();

        await clerk.PutAsync("stock/tea", "7");
        await stock.MoveNextAsync();
        Console.WriteLine(string.Join(" ", stock.Current));

        await clerk.PutAsync("stock/milk", "1");
        await stock.MoveNextAsync();
        Console.WriteLine(string.Join(" ", stock.Current));

        await clerk.DeleteAsync("stock/tea");
        var revision = await clerk.PutAsync("stock/milk", "2");
        await clerk.ExecuteAsync(KvRequest.Compact(revision));
        await stock.MoveNextAsync();
        Console.WriteLine(string.Join(" ", stock.Current));
    }

    private static async Task<long> ReadAllAsync(Clerk clerk, KvScan range, Dictionary<KvKey, string> copy)
    {
        copy.Clear();
        var page = await clerk.ScanAsync(range);
        var revision = page.Revision;
        while (true)
        {
            foreach (var item in page.Items)
                copy[item.Key] = item.GetString();
            if (page.RestOf(range) is not { } rest)
                return revision;
            page = await clerk.ScanAsync(rest);
        }
    }

    private static async Task<long> CatchUpAsync(Clerk clerk, KvScan range, Dictionary<KvKey, string> copy, long seen)
    {
        var events = await clerk.ReadEventsAsync(range, seen + 1, wait: TimeSpan.FromSeconds(10));
        foreach (var change in events.Changes)
        {
            if (change.IsDelete)
                copy.Remove(change.Key);
            else
                copy[change.Key] = change.Item.GetString();
        }

        return events.Revision;
    }

    private static async IAsyncEnumerable<IReadOnlyDictionary<KvKey, string>> FollowAsync(Clerk clerk, string prefix)
    {
        var range = new KvScan { Prefix = prefix };
        var copy = new Dictionary<KvKey, string>();
        long? seen = null;
        while (true)
        {
            try
            {
                seen = seen is { } revision
                    ? await CatchUpAsync(clerk, range, copy, revision)
                    : await ReadAllAsync(clerk, range, copy);
            }
            catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.Compacted)
            {
                seen = null;
                continue;
            }

            yield return copy;
        }
    }
}
