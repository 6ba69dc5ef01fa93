using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Extensions;

/// <summary>A store that refuses writes ends no program, and leaves no outdated entry in the cache.</summary>
public sealed class RefusalTests
{
    private static readonly KvLimits _limits = new() { MaxStoreBytes = 20_000, MaxValueBytes = 5_000 };

    [Fact]
    public void A_single_instance_logs_the_refusal_pauses_and_begins_when_there_is_room() => Run(async (rig, clerk) =>
    {
        await FillAsync(clerk);
        using var service = new Once(clerk);
        var running = service.RunAsync();

        await rig.SleepAsync(TimeSpan.FromMinutes(1));
        Assert.False(running.IsCompleted);
        var warnings = rig.Lines.Count(line => $"{line}".Contains("cannot take the lock", StringComparison.Ordinal));
        Assert.InRange(warnings, 1, 10);
        await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { Prefix = "fill/" }));

        await rig.UntilAsync(() => running.IsCompleted, TimeSpan.FromSeconds(11));
        Assert.Equal("the user's own", (await Assert.ThrowsAsync<InvalidOperationException>(() => running)).Message);
    });

    [Theory]
    [InlineData(6_000, false, true)]
    [InlineData(6_000, false, false)]
    [InlineData(4_000, true, true)]
    [InlineData(4_000, true, false)]
    public void A_value_that_is_refused_leaves_neither_the_old_one_nor_a_lease(int bytes, bool isFull, bool expires) =>
        Run(async (_, clerk) =>
        {
            using var services = new ServiceCollection().AddSingleton(clerk).AddRaftKvCache().BuildServiceProvider();
            var cache = services.GetRequiredService<IDistributedCache>();
            TimeSpan? life = expires ? TimeSpan.FromHours(1) : null;
            var options = new DistributedCacheEntryOptions { SlidingExpiration = life };
            await cache.SetAsync("a", [1], options);
            if (isFull)
                await FillAsync(clerk);

            await Assert.ThrowsAsync<KvRejectedException>(() => cache.SetAsync("a", new byte[bytes], options));

            Assert.Null(await cache.GetAsync("a"));
            Assert.Empty(await clerk.GetLeasesAsync());
        });

    private static async Task FillAsync(Clerk clerk) => await Assert.ThrowsAsync<KvRejectedException>(async () =>
    {
        for (var key = 0; key < _limits.MaxStoreBytes; key++)
            await clerk.PutAsync($"fill/{key}", "");
    });

    private static void Run(Func<Rig, Clerk, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => options with { KeyValue = new() { Limits = _limits } },
        };
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await test(rig, cluster.NewClerk());
    });

    private sealed class Once(Clerk clerk) : SingleInstanceService(clerk, "once")
    {
        public Task RunAsync() => ExecuteAsync(CancellationToken.None);

        protected override Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken) =>
            throw new InvalidOperationException("the user's own");
    }
}
