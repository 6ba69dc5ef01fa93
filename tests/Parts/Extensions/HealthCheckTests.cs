using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using RaftKv.Extensions;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Extensions;

/// <summary>The health check of a program that uses the store.</summary>
public sealed class HealthCheckTests
{
    [Fact]
    public void A_denied_read_does_not_prove_that_there_is_a_leader()
    {
        using var world = new ClerkWorld();
        world.Answer = _ => ClerkWorld.Reply(KvStatus.Rejected, detail: "permission denied");
        world.AnswerAdministrator = _ => ClerkWorld.Reply(KvStatus.NotLeader);
        using var services = new ServiceCollection().AddSingleton(world.Clerk()).AddHealthChecks().AddRaftKv()
            .Services.BuildServiceProvider();
        var registered = services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        var check = registered.Single().Factory(services).CheckHealthAsync(new HealthCheckContext());
        var result = world.Within(5_100, new ValueTask<HealthCheckResult>(check));
        Assert.Equal(HealthStatus.Unhealthy, result.Status);
        Assert.Contains("no leader", result.Description, StringComparison.Ordinal);
    }
}
