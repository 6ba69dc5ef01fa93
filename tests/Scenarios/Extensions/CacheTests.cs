using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Cluster.Mit;
using Xunit;

namespace RaftKv.Scenarios.Extensions;

/// <summary>
/// Checks in virtual time what ASP.NET Core's own tests check of its distributed caches. A lease may end a second
/// late.
/// </summary>
public sealed class CacheTests
{
    private static readonly byte[] _value = [1, 2, 3];
    private static readonly DistributedCacheEntryOptions _lasting = new() { SlidingExpiration = TimeSpan.FromDays(9) };

    [Fact]
    public void An_entry_is_found_until_it_is_removed() => Run(async (cache, clerk, _) =>
    {
        Assert.Null(await cache.GetAsync("a"));
        await cache.SetAsync("a", _value, new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(2) });
        Assert.Equal(_value, await cache.GetAsync("a"));
        Assert.Null(await cache.GetAsync("A"));
        await cache.SetAsync("a", [], new() { SlidingExpiration = TimeSpan.FromHours(1) });
        Assert.Empty((await cache.GetAsync("a"))!);
        await cache.SetAsync("a", _value, new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(1) });
        Assert.Equal(_value, await cache.GetAsync("a"));
        Assert.Single(await clerk.GetLeasesAsync());
        await cache.RemoveAsync("a");
        Assert.Null(await cache.GetAsync("a"));
        Assert.Empty(await clerk.GetLeasesAsync());

        await cache.SetAsync("lasting", _value, new());
        await cache.RemoveAsync("lasting");
        Assert.Null(await cache.GetAsync("lasting"));
        await cache.RemoveAsync("lasting");
        Assert.Empty((await clerk.ScanAsync("cache/")).Items);
    });

    [Fact]
    public void A_key_may_have_half_a_letter() => Run(async (cache, _, _) =>
    {
        await cache.SetAsync("a\ud83d", _value, _lasting);
        Assert.Equal(_value, await cache.GetAsync("a\ud83d"));
        Assert.Null(await cache.GetAsync("a\ud83e"));
        Assert.Null(await cache.GetAsync("a\ufffd"));
    });

    [Fact]
    public void The_read_of_a_refresh_brings_no_value() => Run(async (cache, clerk, _) =>
    {
        await cache.SetAsync("a", _value, _lasting);
        var range = KvScan.Of("cache/a") with { KeysOnly = true };
        var entry = Assert.Single((await clerk.ExecuteAsync(KvRequest.Scan(range))).Page!.Items);
        Assert.True(entry is { Value.IsEmpty: true, Lease: not 0 });
    });

    [Fact]
    public void Impossible_arguments_are_refused() => Run(async (cache, _, time) =>
    {
        await Assert.ThrowsAsync<ArgumentNullException>(() => cache.GetAsync(null!));
        await Assert.ThrowsAsync<ArgumentNullException>(() => cache.SetAsync("a", null!, new()));
        await Assert.ThrowsAsync<ArgumentNullException>(() => cache.SetAsync("a", _value, null!));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => cache.SetAsync("a", _value, new() { AbsoluteExpiration = time.GetUtcNow() }));
        Assert.Null(await cache.GetAsync("a"));
    });

    [Fact]
    public void An_absolute_expiration_comes_in_time_whether_the_entry_is_read_or_not() => Run(async (cache, _, time) =>
    {
        var life = TimeSpan.FromSeconds(10);
        await cache.SetAsync("read", _value, new() { AbsoluteExpiration = time.GetUtcNow() + life });
        await cache.SetAsync("idle", _value, new() { AbsoluteExpirationRelativeToNow = life });
        for (var second = 1; second < 10; second++)
        {
            await Task.Delay(TimeSpan.FromSeconds(0.95), time);
            Assert.Equal(_value, await cache.GetAsync("read"));
        }

        Assert.Equal(_value, await cache.GetAsync("idle"));
        await Task.Delay(TimeSpan.FromSeconds(3), time);
        Assert.Null(await cache.GetAsync("read"));
        Assert.Null(await cache.GetAsync("idle"));
    });

    [Fact]
    public void A_sliding_expiration_moves_with_each_read_or_refresh() => Run(async (cache, clerk, time) =>
    {
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromSeconds(10) };
        await cache.SetAsync("read", _value, sliding);
        await cache.SetAsync("refreshed", _value, sliding);
        await cache.SetAsync("idle", _value, sliding);
        for (var round = 0; round < 5; round++)
        {
            await Task.Delay(TimeSpan.FromSeconds(9), time);
            Assert.Equal(_value, await cache.GetAsync("read"));
            await cache.RefreshAsync("refreshed");
        }

        Assert.Null(await cache.GetAsync("idle"));
        Assert.Equal(_value, await cache.GetAsync("refreshed"));
        await Task.Delay(TimeSpan.FromSeconds(12), time);
        Assert.Empty((await clerk.ScanAsync("cache/")).Items);
    });

    [Fact]
    public void A_sliding_expiration_ends_with_the_absolute_one() => Run(async (cache, _, time) =>
    {
        var options = new DistributedCacheEntryOptions
        {
            SlidingExpiration = TimeSpan.FromSeconds(10),
            AbsoluteExpirationRelativeToNow = TimeSpan.FromSeconds(25),
        };
        await cache.SetAsync("a", _value, options);
        for (var round = 0; round < 3; round++)
        {
            await Task.Delay(TimeSpan.FromSeconds(8), time);
            Assert.Equal(_value, await cache.GetAsync("a"));
        }

        await Task.Delay(TimeSpan.FromSeconds(2), time);
        Assert.Null(await cache.GetAsync("a"));
    });

    [Fact]
    public void A_refreshed_entry_is_deleted_at_its_absolute_end() => Run(async (cache, clerk, time) =>
    {
        var options = new DistributedCacheEntryOptions
        {
            SlidingExpiration = TimeSpan.FromSeconds(10),
            AbsoluteExpirationRelativeToNow = TimeSpan.FromSeconds(25),
        };
        await cache.SetAsync("a", _value, options);
        await cache.SetAsync("removed", _value, options);
        for (var second = 3; second <= 27; second += 3)
        {
            Assert.Equal(2, (await clerk.ScanAsync("cache/")).Items.Count);
            await AssertEachLeaseHasAnEntryAsync(clerk);
            await cache.RefreshAsync("a");
            await cache.RefreshAsync("removed");
            if (second == 27)
                await cache.RemoveAsync("removed");
            await Task.Delay(TimeSpan.FromSeconds(2.9), time);
        }

        await Task.Delay(TimeSpan.FromSeconds(0.5), time);
        Assert.Empty((await clerk.ScanAsync("cache/")).Items);
        Assert.Empty(await clerk.GetLeasesAsync());
    });

    [Fact]
    public void Only_a_get_fetches_a_value() => Run(async (_, clerk, time) =>
    {
        var proxy = DispatchProxy.Create<IClerk, CountingClerk>();
        var counting = (CountingClerk)proxy;
        counting.Inner = clerk;
        var cache = new RaftKvCache(proxy, "cache/", time);
        await cache.SetAsync("a", _value, _lasting);
        await cache.SetAsync("a", _value, _lasting);
        await cache.RefreshAsync("a");
        await cache.RemoveAsync("a");
        Assert.Equal(0, counting.ValueBytes);
    });

    [Fact]
    public void An_absolute_expiration_holds_while_the_time_of_leases_stands_still() => KvLab.RunFirstSeed(3, lab =>
    {
        var client = lab.NewClient();
        using var services = new ServiceCollection()
            .AddSingleton(client.Clerk).AddSingleton(client.Time).AddRaftKvCache().BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        var options = new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = TimeSpan.FromSeconds(20) };
        var set = client.Begin(() => cache.SetAsync("a", _value, options));
        lab.Await("the entry", () => set.IsDone, TimeSpan.FromSeconds(10));
        lab.Sleep(TimeSpan.FromSeconds(15));
        lab.RestartAll();
        lab.Sleep(TimeSpan.FromSeconds(6));
        var get = client.Begin(async () =>
        {
            Assert.Single((await client.Clerk.ScanAsync("cache/")).Items);
            Assert.Null(await cache.GetAsync("a"));
        });
        lab.Await("the read", () => get.IsDone, TimeSpan.FromSeconds(10));
    });

    [Fact]
    public void A_read_renews_no_lease_of_an_absolute_expiration() => Run(async (cache, clerk, time) =>
    {
        await cache.SetAsync("a", _value, new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromSeconds(10) });
        await Task.Delay(TimeSpan.FromSeconds(8), time);
        Assert.Equal(_value, await cache.GetAsync("a"));
        await Task.Delay(TimeSpan.FromSeconds(4), time);
        Assert.Empty(await clerk.GetLeasesAsync());
    });

    [Fact]
    public void The_longest_times_mean_for_ever() => Run(async (cache, clerk, _) =>
    {
        DistributedCacheEntryOptions[] endless =
        [
            new() { AbsoluteExpiration = DateTimeOffset.MaxValue },
            new() { AbsoluteExpirationRelativeToNow = TimeSpan.MaxValue },
            new() { SlidingExpiration = TimeSpan.MaxValue },
        ];
        foreach (var (at, options) in endless.Index())
        {
            await cache.SetAsync($"{at}", _value, options);
            Assert.Equal(_value, await cache.GetAsync($"{at}"));
        }

        Assert.Empty(await clerk.GetLeasesAsync());
    });

    [Fact]
    public void A_key_may_have_any_length() => Run(async (cache, _, _) =>
    {
        string[] keys = [.. ((int[])[1017, 1018, 1019, 1024, 100_000]).Select(length => new string('k', length))];
        foreach (var key in keys)
            await cache.SetAsync(key, BitConverter.GetBytes(key.Length), new());
        foreach (var key in keys)
        {
            Assert.Equal(BitConverter.GetBytes(key.Length), await cache.GetAsync(key));
            await cache.RemoveAsync(key);
            Assert.Null(await cache.GetAsync(key));
        }
    });

    [Fact]
    public void Overlapping_writes_leave_no_spare_lease() => Run(async (cache, clerk, time) =>
    {
        for (var lag = 0; lag < 40; lag++)
        {
            var key = $"{lag}";
            List<Task> writes = [cache.SetAsync(key, _value, _lasting), cache.SetAsync(key, _value, _lasting)];
            await Task.Delay(TimeSpan.FromMilliseconds(lag / 2), time);
            writes.Add(lag % 2 == 0 ? cache.RemoveAsync(key) : cache.SetAsync(key, _value, new()));
            foreach (var write in writes)
                await write;
        }

        await AssertEachLeaseHasAnEntryAsync(clerk);
    });

    [Fact]
    public void A_canceled_call_ends_as_canceled_and_leaves_no_spare_lease() => Run(async (cache, clerk, time) =>
    {
        Func<CancellationToken, Task>[] calls =
        [
            token => cache.SetAsync("a", _value, _lasting, token),
            token => cache.GetAsync("a", token),
            token => cache.RemoveAsync("a", token),
        ];
        foreach (var call in calls)
        {
            // Cancel later and later, until the call is faster.
            for (var moment = TimeSpan.Zero; ; moment += TimeSpan.FromMilliseconds(1))
            {
                await cache.SetAsync("a", _value, _lasting);
                using var stop = new CancellationTokenSource(moment, time);
                var failure = await Record.ExceptionAsync(() => call(stop.Token));
                await Task.Delay(TimeSpan.FromSeconds(0.5), time);
                await AssertEachLeaseHasAnEntryAsync(clerk);
                if (failure is null)
                    break;
                Assert.IsAssignableFrom<OperationCanceledException>(failure);
            }
        }
    });

    private static async Task AssertEachLeaseHasAnEntryAsync(Clerk clerk) => Assert.Equal(
        (await clerk.ScanAsync("cache/")).Items.Select(entry => entry.Lease).Where(lease => lease != 0).Order(),
        (await clerk.GetLeasesAsync()).Select(lease => lease.Id));

    private static void Run(Func<IDistributedCache, Clerk, TimeProvider, Task> test) => KvLab.RunFirstSeed(3, lab =>
    {
        var client = lab.NewClient();
        var job = client.Begin(async () =>
        {
            // The container does not own these two. Its asynchronous disposal would leave the simulated loop.
            using var services = new ServiceCollection()
                .AddSingleton(client.Clerk).AddSingleton(client.Time).AddRaftKvCache().BuildServiceProvider();
            await test(services.GetRequiredService<IDistributedCache>(), client.Clerk, client.Time);
        });
        lab.Await("the test", () => job.IsDone, TimeSpan.FromMinutes(5));
    });

    /// <summary>Counts the bytes of the values that reads have brought.</summary>
    [SuppressMessage("Performance", "CA1852", Justification = "The proxy derives from it.")]
    private class CountingClerk : DispatchProxy
    {
        public Clerk? Inner { get; set; }

        public long ValueBytes { get; private set; }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            new ValueTask<KvResult>(ExecuteAsync((KvRequest)args![0]!));

        private async Task<KvResult> ExecuteAsync(KvRequest request)
        {
            var result = await Inner!.ExecuteAsync(request);
            ValueBytes += result.Page?.Items.Sum(item => item.Value.Length) ?? 0;
            return result;
        }
    }
}
