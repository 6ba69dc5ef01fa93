using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>Merges the pages that the shards of a store return for the same range.</summary>
internal static class ShardPages
{
    /// <summary>Returns the first keys of all pages, up to the first key that a shard has left out.</summary>
    /// <param name="results">The result of each shard, in the order of the shards.</param>
    /// <param name="limit">The most items to return; 0: no limit.</param>
    public static KvPage Merge(List<KvResult> results, int limit)
    {
        var pages = results.ConvertAll(result => result.Page!);
        var next = pages.Select(page => page.Next).OfType<KvKey>().Min();
        var items = pages.SelectMany(page => page.Items).Where(item => next is null || item.Key < next)
            .OrderBy(item => item.Key).ToList();
        if (limit > 0 && items.Count > limit)
        {
            next = items[limit].Key;
            items.RemoveRange(limit, items.Count - limit);
        }

        return new KvPage(items, next)
        {
            Count = pages.Sum(page => page.Count),
            ShardRevisions = results.ConvertAll(result => result.Revision),
        };
    }
}
