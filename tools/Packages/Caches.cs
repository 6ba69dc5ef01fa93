using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Serialization.SystemTextJson;

namespace RaftKv.Packages;

internal static class Caches
{
    public static async Task<string?> RedisAsync()
    {
        using var redis = Connect();
        await redis.SetStringAsync("plain", MockApi.Word);
        return await redis.GetStringAsync("plain");
    }

    public static async Task<string?> FusionAsync()
    {
        using var redis = Connect();
        using var writer = InFrontOf(redis);
        using var reader = InFrontOf(redis);
        await writer.SetAsync("fusion", MockApi.Word);
        return await reader.GetOrDefaultAsync<string>("fusion");
    }

    private static RedisCache Connect() =>
        new(new RedisCacheOptions { Configuration = Environment.GetEnvironmentVariable("ConnectionStrings__cache") });

    private static IFusionCache InFrontOf(RedisCache redis) => new FusionCache(new FusionCacheOptions())
        .SetupDistributedCache(redis, new FusionCacheSystemTextJsonSerializer());
}
