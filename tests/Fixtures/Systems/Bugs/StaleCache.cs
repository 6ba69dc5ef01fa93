using StackExchange.Redis;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>
/// A slow reader stores an old price in the cache after the writer has deleted the entry. The fix lets entries expire.
/// </summary>
internal static class StaleCache
{
    private const int Items = 40;

    /// <summary>Each item is read for the first time a little before its price changes.</summary>
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(500);

    private static IDatabase? _cache;

    public static async Task ReadAsync()
    {
        var cache = await CacheAsync();
        while (true)
        {
            await RetryAsync(async () =>
            {
                var next = await cache.StringGetAsync("next");
                if (!next.IsNull && !await cache.KeyExistsAsync($"price:{next}"))
                {
                    var price = (int)(await SqlAsync($"SELECT price FROM prices WHERE item = {next}"))!;
                    await cache.StringSetAsync($"price:{next}", price, TimeSpan.FromSeconds(IsFixed ? 5 : 100_000));
                }
            });
            await Task.Delay(200);
        }
    }

    public static async Task RunAsync()
    {
        await CreateAsync(
            $"CREATE TABLE IF NOT EXISTS prices AS SELECT item, 1 price FROM generate_series(1, {Items}) item");
        var cache = await CacheAsync();
        for (var item = 1; item <= Items; item++)
        {
            await RetryAsync(() => cache.StringSetAsync("next", item));
            await Task.Delay(_interval);
            await RetryAsync(() => SqlAsync($"UPDATE prices SET price = 2 WHERE item = {item}"));
            await RetryAsync(() => cache.KeyDeleteAsync($"price:{item}"));
        }

        _cache = cache;
    }

    public static async Task<(bool, string)> HoldsAsync()
    {
        var prices = await _cache!.StringGetAsync(
            [.. Enumerable.Range(1, Items).Select(item => (RedisKey)$"price:{item}")]);
        var stale = Array.FindIndex(prices, price => price == "1");
        return (stale < 0, $"item {stale + 1} has its old price");
    }
}
