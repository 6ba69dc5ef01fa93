using System.Collections.Concurrent;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Extensions;

/// <summary>Programs with <c>AddRaftKv</c>, and a real node.</summary>
public sealed class ServiceTests(LocalNode node) : IClassFixture<LocalNode>
{
    [Fact]
    public async Task A_program_has_one_clerk_and_a_cache()
    {
        Clerk clerk;
        await using (var services = new ServiceCollection().AddRaftKv(node.Address).AddRaftKvCache()
            .BuildServiceProvider())
        {
            clerk = services.GetRequiredService<Clerk>();
            Assert.Same(clerk, services.GetRequiredService<Clerk>());
            var cache = services.GetRequiredService<IDistributedCache>();
            cache.Set("a", [1], new() { SlidingExpiration = TimeSpan.FromMinutes(1) });
            cache.Refresh("a");
            Assert.Equal([1], cache.Get("a"));
            cache.Remove("a");
            Assert.Null(cache.Get("a"));
            cache.SetString("text", "a", new() { SlidingExpiration = TimeSpan.FromMinutes(1) });
            cache.SetString("text", "ä");
            Assert.Equal("ä", cache.GetString("text"));
        }

        await Assert.ThrowsAsync<ObjectDisposedException>(() => clerk.GetAsync("a").AsTask());
        Assert.Throws<ArgumentException>(() => new ServiceCollection().AddRaftKv(""));
    }

    [Fact]
    public async Task The_cache_replaces_that_of_MVC_and_the_container_can_be_disposed_without_await()
    {
        var registered = new ServiceCollection().AddRaftKv(node.Address);
        registered.AddControllersWithViews();
        Clerk clerk;
        using (var services = registered.AddRaftKvCache("mvc/").BuildServiceProvider())
        {
            clerk = services.GetRequiredService<Clerk>();
            await services.GetRequiredService<IDistributedCache>().SetStringAsync("a", "shared");
        }

        Assert.NotNull(await node.Clerk.GetAsync("mvc/a"));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => clerk.GetAsync("a").AsTask());
    }

    [Fact]
    public async Task The_health_check_fails_while_the_store_does_not_answer()
    {
        var services = new ServiceCollection().AddLogging().AddRaftKv(node.Address);
        services.AddHealthChecks().AddRaftKv(timeout: TimeSpan.FromSeconds(2))
            .AddRaftKv("optional", TimeSpan.FromSeconds(2), HealthStatus.Degraded, tags: ["ready"]);
        await using var provider = services.BuildServiceProvider();
        var health = provider.GetRequiredService<HealthCheckService>();
        await Eventually.EqualsAsync(HealthStatus.Healthy, async () => (await health.CheckHealthAsync()).Status);
        await node.StopAsync();
        var entries = (await health.CheckHealthAsync()).Entries;
        Assert.Equal(HealthStatus.Degraded, entries["optional"].Status);
        Assert.Equal(["ready"], entries["optional"].Tags);
        var failed = entries["raftkv"];
        Assert.Equal(HealthStatus.Unhealthy, failed.Status);
        Assert.Contains(node.Address, failed.Description, StringComparison.Ordinal);
        node.Start();
        await Eventually.HoldsAsync(
            "the store is healthy", async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_service_runs_in_one_program_and_moves_to_the_next()
    {
        var begun = new ConcurrentQueue<string>();
        using var first = await StartAsync("first");
        await Eventually.HoldsAsync("the first program works", () => Task.FromResult(begun.Count == 1));
        using var second = await StartAsync("second");
        await Eventually.HoldsAsync(
            "the second program waits",
            async () => (await node.Clerk.ScanAsync("services/work/")).Items.Count == 2);
        Assert.Equal(["first"], begun);
        await first.StopAsync();
        await Eventually.HoldsAsync("the second program works", () => Task.FromResult(begun.Count == 2));
        Assert.Equal(["first", "second"], begun);
        await second.StopAsync();

        async Task<IHost> StartAsync(string name)
        {
            var builder = Host.CreateApplicationBuilder();
            builder.Logging.ClearProviders();
            builder.Services.AddRaftKv(node.Address);
            builder.Services.AddHostedService(
                provider => new Work(provider.GetRequiredService<Clerk>(), () => begun.Enqueue(name)));
            var host = builder.Build();
            await host.StartAsync();
            return host;
        }
    }

    private sealed class Work(Clerk clerk, Action begin) : SingleInstanceService(clerk, "services/work")
    {
        protected override Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            begin();
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
