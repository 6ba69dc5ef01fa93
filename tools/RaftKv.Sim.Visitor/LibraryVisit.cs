using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Client;
using RaftKv.DistributedLock;
using RaftKv.Extensions;

namespace RaftKv.Sim.Visitor;

/// <summary>Uses <c>RaftKv.Extensions</c> and <c>RaftKv.DistributedLock</c> like two instances of a service.</summary>
internal static class LibraryVisit
{
    private static readonly TimeSpan _work = TimeSpan.FromMilliseconds(100);

    public static async Task UseExtensionsAsync(VisitedCluster cluster, Clerk clerk)
    {
        await using var one = NewServices(cluster);
        await using var other = NewServices(cluster);
        await UseCacheAsync(one.GetRequiredService<IDistributedCache>(), other.GetRequiredService<IDistributedCache>());
        await FollowConfigurationAsync(cluster, clerk);
        await Promise.EventuallyAsync("the health check", async _ =>
            await one.GetRequiredService<HealthCheckService>().CheckHealthAsync() is
            { Status: not HealthStatus.Healthy } report ? $"{report.Status}" : null);

        var owners = new Owners("a service that runs once");
        using var first = new Job(one.GetRequiredService<Clerk>(), owners);
        using var second = new Job(other.GetRequiredService<Clerk>(), owners);
        await first.StartAsync(default);
        await second.StartAsync(default);
        await Task.WhenAll(first.ExecuteTask!, second.ExecuteTask!);
        Promise.Require(owners.Count >= 2, "a service has ended without doing its work");
    }

    public static Task TakeLocksAsync(Clerk clerk)
    {
        var owners = new Owners("a distributed lock");
        return Task.WhenAll(TakeAsync(), TakeAsync());

        async Task TakeAsync()
        {
            for (var turn = 0; turn < 2; turn++)
            {
                await using var held = await new RaftKvLockProvider(clerk).CreateLock("report").AcquireAsync();
                await owners.WorkAsync(held.FencingToken(), held.HandleLostToken);
            }
        }
    }

    private static ServiceProvider NewServices(VisitedCluster cluster)
    {
        var services = new ServiceCollection().AddLogging().AddRaftKv(cluster.OptionsOf()).AddRaftKvCache();
        services.AddHealthChecks().AddRaftKv();
        return services.BuildServiceProvider();
    }

    private static async Task UseCacheAsync(IDistributedCache writer, IDistributedCache reader)
    {
        await writer.SetStringAsync("kept", "one");
        await writer.SetStringAsync(
            "brief", "two", new DistributedCacheEntryOptions().SetAbsoluteExpiration(TimeSpan.FromSeconds(1)));
        Promise.Require(await reader.GetStringAsync("kept") == "one", "an instance does not see the other's cache");
        await writer.RemoveAsync("kept");
        Promise.Require(await reader.GetStringAsync("kept") is null, "the cache has an entry that was removed");
        await Task.Delay(TimeSpan.FromSeconds(1.1));
        Promise.Require(await reader.GetStringAsync("brief") is null, "the cache has an entry that has expired");
    }

    private static async Task FollowConfigurationAsync(VisitedCluster cluster, Clerk clerk)
    {
        await clerk.PutAsync("settings/Shop/Colour", "red");
        using var settings = new ConfigurationManager();
        settings.AddRaftKv(cluster.OptionsOf(), "settings/");
        Promise.Require(settings["Shop:Colour"] == "red", "the configuration lacks a setting of the store");
        await clerk.PutAsync("settings/Shop/Colour", "green");
        await Promise.EventuallyAsync("a change of the configuration", _ =>
            Task.FromResult(settings["Shop:Colour"] is not "green" and var colour ? $"it is {colour}" : null));
    }

    /// <summary>The owners of one lock. They must not overlap, and their tokens must grow.</summary>
    private sealed class Owners(string name)
    {
        private readonly Lock _gate = new();
        private CancellationToken? _working;
        private long _token;

        public int Count { get; private set; }

        public async Task WorkAsync(long token, CancellationToken lost)
        {
            lock (_gate)
            {
                if (lost.IsCancellationRequested)
                    return;
                Promise.Require(_working is not { IsCancellationRequested: false }, $"{name} has two owners");
                Promise.Require(token > _token, $"{name} has the token {token} after {_token}");
                (_working, _token, Count) = (lost, token, Count + 1);
            }

            await Task.Delay(_work, CancellationToken.None);
            lock (_gate)
                _working = _token == token ? null : _working;
        }
    }

    private sealed class Job(Clerk clerk, Owners owners) : SingleInstanceService(clerk, "job")
    {
        protected override Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken) =>
            owners.WorkAsync(held.Token, held.Lost);
    }
}
