using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.SystemTests.Extensions;

/// <summary>A real host with the only server of a class. It also has keys and locks.</summary>
public sealed class ClassStore : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();

    public ClassStore()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        var settings = new ConfigurationBuilder().AddCommandLine(
            ["Id=1", $"Members:1={Address}", $"DataDirectory={_directory.File("data")}", "Start=Init"]).Build();
        builder.Services.AddReplicated<Tally>(settings, HealthStatus.Degraded, tags: ["ready"]);
        Host = builder.Build();
    }

    internal string Address { get; } = $"127.0.0.1:{LoopbackPorts.First(1)}";

    internal IHost Host { get; }

    internal Clerk Clerk => Host.Services.GetRequiredKeyedService<Clerk>(typeof(Tally));

    public async ValueTask InitializeAsync()
    {
        await Host.StartAsync();
        await Clerk.GrantLeaseAsync(TimeSpan.FromSeconds(1));
        var tally = new ReplicatedClient<Tally>(Clerk);
        await Eventually.EqualsAsync(1, () => tally.CallAsync(t => t.Add()));
    }

    public async ValueTask DisposeAsync()
    {
        await Host.StopAsync();
        Host.Dispose();
        _directory.Dispose();
    }

    [ClassVersion(1)]
    internal sealed class Tally
    {
        private int _count;

        /// <returns>The version in force.</returns>
        public int Add()
        {
            _count++;
            Replicated.Meter.CreateCounter<int>("added").Add(1);
            return Replicated.Version;
        }

        [Query]
        public bool IsUsed() => _count > 0;
    }
}
