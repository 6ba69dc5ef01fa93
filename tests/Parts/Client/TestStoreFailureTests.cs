using System.Threading.Channels;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.DistributedLock;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>A unit test can make its store fail, also under the cache, the locks and a single instance.</summary>
public sealed class TestStoreFailureTests
{
    private const int TimeoutMs = 120_000;

    private static readonly TimeSpan _minute = TimeSpan.FromMinutes(1);

    [Fact(Timeout = TimeoutMs)]
    public async Task A_disconnected_Clerk_writes_nothing_and_works_again_when_it_is_reconnected()
    {
        await using var store = await TestStore.StartAsync();
        store.Disconnect(store.Clerk);
        var write = store.Clerk.PutAsync("a", "1").AsTask();
        await store.AdvanceAsync(_minute);

        await Assert.ThrowsAsync<ClerkUnavailableException>(() => write);
        Assert.Null(await store.CreateClerk().GetAsync("a"));
        store.Reconnect(store.Clerk);
        await store.Clerk.PutAsync("a", "2");
        Assert.Equal("2", await store.Clerk.GetStringAsync("a"));
    }

    [Theory(Timeout = TimeoutMs)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_whose_answer_is_lost_is_applied_once(bool reconnects)
    {
        await using var store = await TestStore.StartAsync();
        store.LoseNextAnswer(store.Clerk);
        Assert.Null(await store.Clerk.GetAsync("a"));
        var write = store.Clerk.AppendAsync("a", "1").AsTask();
        await store.AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.False(write.IsCompleted);

        if (reconnects)
            store.Reconnect(store.Clerk);
        await store.AdvanceAsync(_minute);

        var failure = await Record.ExceptionAsync(() => write);
        Assert.Equal(reconnects ? null : typeof(ClerkOutcomeUnknownException), failure?.GetType());
        Assert.Equal("1", await store.CreateClerk().GetStringAsync("a"));
    }

    [Fact(Timeout = TimeoutMs)]
    public async Task A_disconnected_owner_loses_its_lock_and_can_dispose_it_while_time_stands_still()
    {
        await using var store = await TestStore.StartAsync();
        await using var first = await new RaftKvLockProvider(store.Clerk).CreateLock("a").AcquireAsync();
        var rival = new RaftKvLockProvider(store.CreateClerk()).CreateLock("a");
        Assert.Null(await rival.TryAcquireAsync());

        store.Disconnect(store.Clerk);
        await store.AdvanceAsync(TimeSpan.FromSeconds(11));

        await using var second = await rival.AcquireAsync();
        Assert.True(second.FencingToken() > first.FencingToken());
        await Eventually.HoldsAsync("the loss is reported", () => first.HandleLostToken.IsCancellationRequested);
    }

    [Fact(Timeout = TimeoutMs)]
    public async Task Another_instance_takes_over_from_a_disconnected_one()
    {
        await using var store = await TestStore.StartAsync();
        using var first = new Worker(store.Clerk);
        using var second = new Worker(store.CreateClerk());
        await first.StartAsync(default);
        var stopsFirst = await first.Starts.Reader.ReadAsync();
        await second.StartAsync(default);

        store.Disconnect(store.Clerk);
        await store.AdvanceAsync(_minute);

        Assert.False((await second.Starts.Reader.ReadAsync()).IsCancellationRequested);
        await Eventually.HoldsAsync("the first instance stops", () => stopsFirst.IsCancellationRequested);
        await store.AdvanceAsync(_minute);
        Assert.False(first.ExecuteTask!.IsCompleted);
        await first.StopAsync(default);
        await second.StopAsync(default);
    }

    [Fact(Timeout = TimeoutMs)]
    public async Task The_cache_needs_only_an_IClerk_and_fails_while_the_store_is_unreachable()
    {
        await using var store = await TestStore.StartAsync();
        await using var services = new ServiceCollection()
            .AddSingleton<IClerk>(store.Clerk).AddSingleton(store.Time).AddRaftKvCache().BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        await cache.SetStringAsync("a", "1");
        Assert.Equal("1", await cache.GetStringAsync("a"));

        store.Disconnect(store.Clerk);
        var read = cache.GetStringAsync("a");
        await store.AdvanceAsync(_minute);

        await Assert.ThrowsAsync<ClerkUnavailableException>(() => read);
    }

    [Fact]
    public async Task A_Clerk_of_another_store_is_refused()
    {
        await using var store = await TestStore.StartAsync();
        await using var other = await TestStore.StartAsync();

        Assert.Throws<ArgumentException>("clerk", () => store.Disconnect(other.Clerk));
    }

    private sealed class Worker(Clerk clerk) : SingleInstanceService(clerk, "worker")
    {
        public Channel<CancellationToken> Starts { get; } = Channel.CreateUnbounded<CancellationToken>();

        protected override async Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            await Starts.Writer.WriteAsync(stoppingToken, stoppingToken);
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
