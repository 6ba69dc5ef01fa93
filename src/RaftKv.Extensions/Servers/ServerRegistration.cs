using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftKv.Extensions;

/// <summary>A <see cref="ServerHost"/> among the services of a program.</summary>
internal sealed partial class ServerRegistration(string name, ServerSection section)
{
    /// <summary>The name of its health check.</summary>
    public string Name { get; } = name;

    public string ClusterId => section.ClusterId;

    /// <summary>The status of a failed health check; <see langword="null"/>: unhealthy.</summary>
    public HealthStatus? FailureStatus { get; init; }

    public IEnumerable<string>? Tags { get; init; }

    /// <summary>Registers a host under a key, as a hosted service and as a health check.</summary>
    /// <returns>A function that finds the host.</returns>
    public static Func<IServiceProvider, ServerHost> Add(
        IServiceCollection services, object key, ServerRegistration own, Func<IServiceProvider, ServerRole> createRole)
    {
        services.AddSingleton(own);
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            var role = createRole(provider);
            WarnOfSharedId(own, provider.GetServices<ServerRegistration>(), role.Log);
            return new ServerHost(role, provider.GetRequiredService<IHostApplicationLifetime>());
        });
        services.AddSingleton<IHostedService>(provider => new ServerLifecycle(HostOf(provider)));
        services.AddHealthChecks().Add(new(own.Name, HostOf, own.FailureStatus, own.Tags));
        return HostOf;

        ServerHost HostOf(IServiceProvider provider) => provider.GetRequiredKeyedService<ServerHost>(key);
    }

    public static ServerHost[] HostsOf(IServiceProvider provider) =>
        [.. provider.GetKeyedServices<ServerHost>(KeyedService.AnyKey)];

    /// <exception cref="InvalidOperationException">The program has no server.</exception>
    public static ServerHost[] AllHosts(IServiceProvider provider) =>
        HostsOf(provider) is [_, ..] hosts
            ? hosts
            : throw new InvalidOperationException(
                "This program has no server. Call AddRaftKvServer, AddStateMachine or AddAsyncStateMachine, too.");

    private static void WarnOfSharedId(ServerRegistration own, IEnumerable<ServerRegistration> all, ILogger log)
    {
        if (all.First(other => other.ClusterId == own.ClusterId) is var first && !ReferenceEquals(first, own))
            LogSharedId(log, first.Name, own.Name, own.ClusterId);
    }

    [LoggerMessage(
        LogLevel.Warning,
        "{First} and {Second} both have the cluster id {Id}, so a client with a wrong port calls the other one. "
        + "Give each a ClusterId of its own before its first start")]
    private static partial void LogSharedId(ILogger logger, string first, string second, string id);
}
