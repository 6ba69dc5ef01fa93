using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Scenarios.Node;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Hosts with <c>AddReplicated</c> in this process, on sockets and files.</summary>
public sealed class ClassHostTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _firstPort = LoopbackPorts.First(2);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_new_command_is_rejected_until_every_member_has_it()
    {
        using var upgraded = await StartAsync<NewerCounter>(1, members: 2, "Start=Init");
        var counter = upgraded.Services.GetRequiredService<ReplicatedClient<NewerCounter>>();
        using (var old = await StartAsync<Counter>(2, members: 2, "Start=Init"))
        {
            Assert.Equal(1, await counter.CallAsync(c => c.Add(1)));
            await using var clerk = RaftKvClient.Connect($"127.0.0.1:{_firstPort}");
            await clerk.TransferLeadershipAsync(1);
            var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => counter.CallAsync(c => c.Negate()));
            Assert.Contains("Counter has no method 'Negate'", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(3, await counter.CallAsync(c => c.Add(2)));
            await old.StopAsync();
        }

        using var next = await StartAsync<NewerCounter>(2, members: 2);
        Assert.Equal(-3, await counter.CallAsync(c => c.Negate()));
    }

    [Fact]
    public async Task A_survivor_is_unhealthy_until_its_own_program_has_recovered_it()
    {
        using (var survivor = await StartAsync<Counter>(1, members: 2, "Start=Init"))
        {
            var health = survivor.Services.GetRequiredService<HealthCheckService>();
            using (await StartAsync<Counter>(2, members: 2, "Start=Init"))
            {
                await survivor.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(7));
                await Eventually.HoldsAsync(
                    "it is healthy", async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
            }

            await Eventually.HoldsAsync("it says why it is not", async () =>
                (await health.CheckHealthAsync()).Entries[nameof(Counter)].Description?.Contains(
                    "linearizable_read failed", StringComparison.Ordinal) == true);
        }

        using (var tool = new ProgramProcess(
            "recover", "--accept-data-loss", "--id", "1", "--member", $"1=127.0.0.1:{_firstPort}",
            "--data-directory", _directory.File("1")))
        {
            await tool.PrintsAsync("has commands of a replicated class");
            Assert.NotEqual(0, await tool.ExitCodeAsync());
        }

        (await StartAsync<Counter>(1, members: 1, "Start=RecoverWithDataLoss")).Dispose();
        using var alone = await StartAsync<Counter>(1, members: 1);
        Assert.Equal(8, await alone.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(1)));
    }

    [Fact]
    public async Task A_cluster_is_founded_only_on_request_and_only_once()
    {
        var missing = await Assert.ThrowsAsync<IOException>(() => StartAsync<Counter>(1, members: 1));
        Assert.Contains("set Start to Init", missing.Message, StringComparison.Ordinal);
        (await StartAsync<Counter>(1, members: 1, "Start=Init")).Dispose();
        var twice = await Assert.ThrowsAsync<IOException>(() => StartAsync<Counter>(1, members: 1, "Start=Init"));
        Assert.Contains("Leave out Start=Init", twice.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_server_and_its_client_use_TLS()
    {
        var folder = _directory.File("certs");
        using (var certs = new ProgramProcess("certs", folder))
            Assert.True(await certs.ExitCodeAsync() == 0, certs.Output);
        using var host = await StartAsync<Counter>(
            1, members: 1, "Start=Init", $"CaFile={folder}/ca.crt", $"CertFile={folder}/node.crt",
            $"KeyFile={folder}/node.key");
        Assert.Equal(1, await host.Services.GetRequiredService<ReplicatedClient<Counter>>().CallAsync(c => c.Add(1)));
        await using var plain = RaftKvClient.Connect(
            RaftKvClient.Options($"127.0.0.1:{_firstPort}") with { OperationTimeout = TimeSpan.FromMilliseconds(500) });
        await Assert.ThrowsAnyAsync<ClerkException>(
            () => new ReplicatedClient<Counter>(plain).CallAsync(c => c.Add(1)));
    }

    [Theory]
    [InlineData("Id=7", "Id 7 is not among Members")]
    [InlineData("DataDir=x", "DataDir")]
    [InlineData("Members:one=127.0.0.1:1", "'one' in Members")]
    [InlineData("ListenAddress=0.0.0.0:7001", "without TLS")]
    [InlineData("CertFile=x", "CaFile")]
    public void A_wrong_option_is_named(string option, string reason) => Assert.Contains(
        reason,
        Assert.ThrowsAny<Exception>(
            () => new ServiceCollection().AddReplicated<Counter>(Options(1, members: 1, option))).Message,
        StringComparison.Ordinal);

    private IConfiguration Options(int id, int members, params string[] more) => new ConfigurationBuilder()
        .AddCommandLine(
        [
            $"Id={id}", $"DataDirectory={_directory.File($"{id}")}", "ElectionTimeoutMs=1000",
            .. Enumerable.Range(1, members).Select(member => $"Members:{member}=127.0.0.1:{_firstPort + member - 1}"),
            .. more,
        ]).Build();

    private async Task<IHost> StartAsync<T>(int id, int members, params string[] more)
        where T : class, new()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddReplicated<T>(Options(id, members, more));
        var host = builder.Build();
        try
        {
            await host.StartAsync();
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    private class Counter
    {
        protected long Sum { get; set; }

        public long Add(long number) => Sum += number;
    }

    private sealed class NewerCounter : Counter
    {
        public long Negate() => Sum = -Sum;
    }
}
