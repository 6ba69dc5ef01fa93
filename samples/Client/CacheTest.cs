using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Extensions;

namespace Samples;

/// <summary>Lets an entry of the cache expire in a private store.</summary>
internal static class CacheTest
{
    public static async Task RunAsync(string[] args)
    {
        await using var store = await TestStore.StartAsync();
        await using var services = new ServiceCollection()
            .AddSingleton(store.Clerk).AddSingleton(store.Time).AddRaftKvCache().BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        var expiry = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(5) };
        await cache.SetStringAsync("cart/7", "tea", expiry);
        await store.AdvanceAsync(TimeSpan.FromMinutes(6));
        Console.WriteLine(await cache.GetStringAsync("cart/7") ?? "expired");
    }
}
