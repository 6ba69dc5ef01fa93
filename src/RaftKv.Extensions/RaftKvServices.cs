using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>Registers a RaftKv store and what a program uses it for.</summary>
public static class RaftKvServices
{
    internal static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Registers one <see cref="Clerk"/> for the whole program, also as <see cref="IClerk"/>, unless there is one. It
    /// connects on its first operation.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="endpoints">Comma-separated addresses of servers: <c>10.0.0.1:7001,10.0.0.2:7001</c>.</param>
    /// <exception cref="ArgumentException">There is no address, or an address is listed twice.</exception>
    public static IServiceCollection AddRaftKv(this IServiceCollection services, string endpoints) =>
        services.AddRaftKv(RaftKvClient.Options(endpoints));

    /// <summary>Registers one <see cref="Clerk"/> with other options than the default ones.</summary>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public static IServiceCollection AddRaftKv(this IServiceCollection services, ClerkOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        ClerkOfOnlyClass.Withdraw(services);
        services.TryAddSingleton(provider => Connect(options, provider));
        services.TryAddSingleton<IClerk>(provider => provider.GetRequiredService<Clerk>());
        return services;
    }

    /// <summary>
    /// Registers an <see cref="IDistributedCache"/> in the store. It replaces an earlier one, such as the cache in
    /// memory that MVC and Razor Pages register.
    /// </summary>
    /// <param name="services">The services, with a <see cref="Clerk"/> or else an <see cref="IClerk"/>.</param>
    /// <param name="prefix">The beginning of the keys in the store.</param>
    public static IServiceCollection AddRaftKvCache(this IServiceCollection services, string prefix = "cache/")
    {
        ArgumentNullException.ThrowIfNull(prefix);
        services.AddSingleton<IDistributedCache>(provider => new RaftKvCache(
            ClerkOfOnlyClass.Resolve(provider), prefix, provider.GetService<TimeProvider>() ?? TimeProvider.System));
        return services;
    }

    /// <summary>
    /// Adds a check that reads a key. It fails if the store has no leader, or if the leader cannot be reached. Its
    /// description then says why. With shards, it reports degraded while only some of them answer.
    /// </summary>
    /// <param name="checks">The health checks of a program with a <see cref="Clerk"/>.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="timeout">How long to wait for an answer. Default 5 s.</param>
    /// <param name="failureStatus">What the check reports when it fails. Default: unhealthy.</param>
    /// <param name="tags">The tags by which an endpoint selects the check.</param>
    public static IHealthChecksBuilder AddRaftKv(
        this IHealthChecksBuilder checks, string name = "raftkv", TimeSpan? timeout = null,
        HealthStatus? failureStatus = null, IEnumerable<string>? tags = null) =>
        checks.AddTypeActivatedCheck<RaftKvHealthCheck>(
            name, failureStatus, tags ?? [], args: [timeout ?? CheckTimeout]);

    /// <summary>Adds the check with the default failure status, and without tags.</summary>
    public static IHealthChecksBuilder AddRaftKv(this IHealthChecksBuilder checks, string name, TimeSpan? timeout) =>
        checks.AddRaftKv(name, timeout, failureStatus: null);

    /// <summary>
    /// Keeps the disposal of a host on its caller's thread. That may be a listener of the settings, and on any other
    /// thread, the disposal of the configuration would wait for this listener.
    /// </summary>
    internal static Clerk ForContainer(Clerk clerk)
    {
        clerk.DisposesSynchronously = true;
        return clerk;
    }

    internal static Clerk Connect(ClerkOptions options, IServiceProvider services)
    {
        var logging = services.GetService<ILoggerFactory>();
        // The configuration was built before the host had a logger.
        var sources = (services.GetService<IConfiguration>() as IConfigurationRoot)?.Providers ?? [];
        foreach (var settings in sources.OfType<RaftKvConfigurationProvider>())
            settings.Log.Logger ??= logging?.CreateLogger(typeof(RaftKvConfiguration));
        return ForContainer(RaftKvClient.Connect(options, logging));
    }
}
