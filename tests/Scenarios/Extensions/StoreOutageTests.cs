using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Scenarios.Cluster.Mit;
using Xunit;

namespace RaftKv.Scenarios.Extensions;

/// <summary>Callers that have another way to go on do not wait long for a store that is down.</summary>
public sealed class StoreOutageTests
{
    private static readonly TimeSpan _grace = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(8, 0)]
    [InlineData(8, 2)]
    [InlineData(14, 12)]
    public void A_try_for_a_lock_keeps_its_time_out(int waitSeconds, int outageSeconds) => KvLab.RunFirstSeed(3, lab =>
    {
        var wait = TimeSpan.FromSeconds(waitSeconds);
        var owner = lab.NewClient();
        var take = owner.Begin(async () => await owner.Clerk.LockAsync("lock"));
        lab.Await("the owner", () => take.IsDone, TimeSpan.FromMinutes(1));
        var client = lab.NewClient();
        var attempt = client.Begin(async () =>
        {
            var began = client.Time.GetTimestamp();
            await Assert.ThrowsAsync<ClerkUnavailableException>(() => client.Clerk.TryLockAsync("lock", wait).AsTask());
            Assert.InRange(client.Time.GetElapsedTime(began), wait, wait + _grace);
        });
        lab.Sleep(TimeSpan.FromSeconds(outageSeconds));
        CutOff(lab, client);
        lab.Await("the try", () => attempt.IsDone, TimeSpan.FromMinutes(1));
    });

    [Fact]
    public void The_cache_gives_up_within_seconds() => KvLab.RunFirstSeed(3, lab =>
    {
        var client = lab.NewClient();
        CutOff(lab, client);
        var calls = client.Begin(async () =>
        {
            using var services = new ServiceCollection()
                .AddSingleton(client.Clerk).AddSingleton(client.Time).AddRaftKvCache().BuildServiceProvider();
            var cache = services.GetRequiredService<IDistributedCache>();
            Task[] all = [cache.GetAsync("a"), cache.SetAsync("a", [1], new()), cache.RemoveAsync("a")];
            await Task.Delay(_grace, client.Time);
            Assert.All(all, call => Assert.IsType<ClerkUnavailableException>(call.Exception?.InnerException));
        });
        lab.Await("the calls", () => calls.IsDone, TimeSpan.FromMinutes(1));
    });

    private static void CutOff(KvLab lab, KvClient client)
    {
        for (var server = 0; server < lab.Servers; server++)
            lab.Network.SetLinks(client.Host.Index, server, isUp: false);
    }
}
