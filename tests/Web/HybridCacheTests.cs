using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using RaftKv.Client;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.WebTests;

/// <summary>The table of docs/use/hybrid-cache.md. Clearing an instance's memory stands for its expiration.</summary>
public sealed class HybridCacheTests
{
    [Theory]
    [InlineData("set", "new")]
    [InlineData("remove", "computed")]
    [InlineData("remove by tag", "old")]
    public async Task Another_instance_sees_a_change_after_its_local_copy_has_ended(string change, string seen)
    {
        await using var store = await TestStore.StartAsync();
        await using var writer = InstanceOn(store);
        await using var reader = InstanceOn(store);
        var cache = writer.GetRequiredService<HybridCache>();
        await cache.SetAsync("price", "old", tags: ["prices"]);
        Assert.Equal("old", await ReadAsync());

        await (change == "set" ? cache.SetAsync("price", "new", tags: ["prices"])
            : change == "remove" ? cache.RemoveAsync("price")
            : cache.RemoveByTagAsync("prices"));

        Assert.Equal("old", await ReadAsync());
        ((MemoryCache)reader.GetRequiredService<IMemoryCache>()).Clear();
        Assert.Equal(seen, await ReadAsync());

        ValueTask<string> ReadAsync() => reader.GetRequiredService<HybridCache>()
            .GetOrCreateAsync("price", _ => ValueTask.FromResult("computed"), tags: ["prices"]);
    }

    private static ServiceProvider InstanceOn(TestStore store)
    {
        var services = new ServiceCollection().AddSingleton(store.CreateClerk());
        services.AddRaftKvCache().AddHybridCache();
        return services.BuildServiceProvider();
    }
}
