using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Scenarios.Sharding;
using Xunit;

namespace RaftKv.Scenarios.Extensions;

/// <summary>The health check of a program whose store has shards.</summary>
public sealed class ShardHealthCheckTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Any_shard_that_is_down_degrades_it_before_a_probe_gives_up(int shard) => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(3);
        store.Run(shards => shards.MoveAsync(shard, [3]));
        store[3].Stop();
        lab.Sleep(3_000);
        lab.World.After(TimeSpan.FromSeconds(10), () => store[3].Start(2, joins: false, [store[1]]));

        lab.Ask(store.Running, async clerk =>
        {
            using var services = ServicesOf(clerk);
            var began = clerk.Time.GetTimestamp();
            var result = await CheckAsync(services);
            Assert.Equal(HealthStatus.Degraded, result.Status);
            Assert.Contains($"shard {shard}", result.Description);
            Assert.InRange(clerk.Time.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(1));

            await Task.Delay(TimeSpan.FromSeconds(20), clerk.Time);
            Assert.Equal(HealthStatus.Healthy, (await CheckAsync(services)).Status);
        });
    });

    [Fact]
    public void It_fails_if_no_shard_answers() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 2).GrowTo(3);
        OperatorLab.Stop([store[2], store[3]]);

        lab.Ask(store.Running, async clerk =>
        {
            using var services = ServicesOf(clerk);
            Assert.Equal(HealthStatus.Unhealthy, (await CheckAsync(services)).Status);
        });
    });

    [Fact]
    public void It_reads_many_shards_in_turn_and_remembers_those_that_are_down() => Run(lab =>
    {
        var store = new GrownStore(lab, shards: 70).GrowTo(3);
        store.Run(shards => shards.MoveAsync(70, [3]));
        store[3].Stop();
        lab.Sleep(3_000);

        lab.Ask(store.Running, async clerk =>
        {
            using var services = ServicesOf(clerk);
            Assert.Equal(HealthStatus.Healthy, (await CheckAsync(services)).Status);
            for (var check = 0; check < 4; check++)
                Assert.Contains("shard 70", (await CheckAsync(services)).Description);
        });
    });

    private static ServiceProvider ServicesOf(Clerk clerk) =>
        new ServiceCollection().AddSingleton(clerk).AddHealthChecks().AddRaftKv().Services.BuildServiceProvider();

    private static Task<HealthCheckResult> CheckAsync(ServiceProvider services) =>
        services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations.Single()
            .Factory(services).CheckHealthAsync(new HealthCheckContext());

    private static void Run(Action<OperatorLab> test, [CallerMemberName] string name = "") =>
        OperatorLab.Run(test, name, seeds: 1);
}
