using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>Hosts in this process whose servers form a cluster on sockets and files.</summary>
internal sealed class HostRig : IDisposable
{
    private const int MostMembers = 4;

    private readonly List<IHost> _hosts = [];
    private readonly int _firstPort = LoopbackPorts.First(MostMembers + 1);

    public TemporaryDirectory Directory { get; } = new();

    /// <summary>A port that no server has.</summary>
    public int SparePort => _firstPort + MostMembers;

    public static async Task<HealthStatus> HealthOfAsync(IHost host, string check = "Raft") =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(each => each.Name == check))
            .Entries[check].Status;

    public static Task UntilHealthyAsync(IHost host, string check = "Raft") =>
        Eventually.EqualsAsync(HealthStatus.Healthy, () => HealthOfAsync(host, check));

    /// <summary>Runs <c>raftkv</c>, which must succeed.</summary>
    public static async Task<string> RunAsync(params string[] arguments)
    {
        using var command = new ProgramProcess(arguments);
        Assert.True(await command.ExitCodeAsync() == 0, command.Output);
        return command.Output;
    }

    public string AddressOf(int id) => $"127.0.0.1:{_firstPort + id - 1}";

    /// <summary>The section <c>Raft</c> of a server whose members have the ids from 1 on.</summary>
    public IConfiguration Section(int id, int members, params string[] more)
    {
        string[] settings =
        [
            $"Id={id}", $"DataDirectory={Directory.File($"{id}")}", "ElectionTimeoutMs=1000",
            .. Enumerable.Range(1, members).Select(member => $"Members:{member}={AddressOf(member)}"),
            .. more,
        ];
        return new ConfigurationBuilder().AddCommandLine([.. settings.Select(setting => $"Raft:{setting}")]).Build()
            .GetSection("Raft");
    }

    /// <summary>Builds a host, which the rig disposes.</summary>
    public IHost Build(Action<HostApplicationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        configure(builder);
        var host = builder.Build();
        _hosts.Add(host);
        return host;
    }

    public async Task<IHost> StartAsync(Action<IServiceCollection> register)
    {
        var host = Build(builder => register(builder.Services));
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

    /// <summary>The message with which a host refuses its settings. The registration must accept them.</summary>
    public async Task<string> RefusalAsync(Action<IServiceCollection> register)
    {
        var host = Build(builder => register(builder.Services));
        return (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message;
    }

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        Directory.Dispose();
    }
}
