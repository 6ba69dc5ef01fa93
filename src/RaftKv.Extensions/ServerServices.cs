using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>Makes a program a server of the store, or of a state machine of its own.</summary>
/// <remarks>
/// The server starts and stops with the host, and ends the program after a fault. It logs to the host's loggers, and
/// has the meter <c>RaftKv</c>. Its health check has the name of its section of the configuration.
/// </remarks>
public static class ServerServices
{
    /// <summary>
    /// Adds a server of the key-value store, and a <see cref="Clerk"/> for it, also as <see cref="IClerk"/>. The server
    /// stops after the host's other services, so they can still use the store.
    /// </summary>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">
    /// A section with <c>Id</c>, <c>Members</c>, <c>DataDirectory</c>, and <c>Start</c> for a first start.
    /// </param>
    /// <exception cref="ArgumentException">An option is missing or out of range; the message names it.</exception>
    /// <exception cref="InvalidOperationException">An option is unknown, or the program has a Clerk.</exception>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    public static IServiceCollection AddRaftKvServer(this IServiceCollection services, IConfiguration configuration)
    {
        var options = ServerHostOptions.Read(configuration);
        if (options.Permissions is not null)
            throw new ArgumentException("A store has users and roles instead of Permissions. Leave it out.");
        var server = options.ToServerOptions(hosted: null);
        if (Has<Clerk>(services))
            throw new InvalidOperationException(
                "The program has a Clerk already. AddRaftKvServer registers its own, so call it only once, and without "
                + "AddRaftKv.");

        var store = new HostedStore(
            HostPort.Parse(server.Address).Host, UsesTls: options.Tls() is not null,
            ChecksClients: options.ClientCaFile.Length > 0, options.AllowPlaintext);
        services.AddSingleton(store);
        var hostOf = ServerRegistration.Add(
            services, key: typeof(Clerk), new(NameOf(configuration, server), server.ClusterId),
            provider => new StoreRole(options, server, provider, store.CreateApi?.Invoke()));
        services.AddSingleton(provider => RaftKvServices.ForContainer(((StoreRole)hostOf(provider).Role).Clerk));
        services.AddSingleton<IClerk>(provider => provider.GetRequiredService<Clerk>());
        return services;
    }

    /// <summary>
    /// Adds a server of a state machine whose calls are quick, and a <see cref="HostedGroups{TResult}"/> to use it.
    /// </summary>
    /// <typeparam name="TResult">The type of the results. Each state machine of a program needs its own.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">A section like that of <see cref="AddRaftKvServer"/>.</param>
    /// <param name="create">
    /// Creates a new, empty state machine for a group, and another one after a repair. The host disposes it.
    /// </param>
    /// <param name="groups">The number of groups, each with its own log and leader. It cannot change later.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range; the message names it.</exception>
    /// <exception cref="InvalidOperationException">An option is unknown, or this type of result is taken.</exception>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    public static IServiceCollection AddStateMachine<TResult>(
        this IServiceCollection services, IConfiguration configuration,
        Func<IServiceProvider, GroupId, IStateMachine<TResult>> create, int groups = 1)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddGroups(services, configuration, groups, (provider, group, _) => create(provider, group));
    }

    /// <summary>Like <see cref="AddStateMachine"/>, but for a state machine that is slow or on a disk.</summary>
    /// <typeparam name="TResult">The type of the results. Each state machine of a program needs its own.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">A section like that of <see cref="AddRaftKvServer"/>.</param>
    /// <param name="create">
    /// Creates a state machine for a group, and another one after a repair. The host disposes it after its last call.
    /// </param>
    /// <param name="groups">The number of groups, each with its own log and leader. It cannot change later.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range; the message names it.</exception>
    /// <exception cref="InvalidOperationException">An option is unknown, or this type of result is taken.</exception>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    public static IServiceCollection AddAsyncStateMachine<TResult>(
        this IServiceCollection services, IConfiguration configuration,
        Func<IServiceProvider, GroupId, IAsyncStateMachine<TResult>> create, int groups = 1)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddGroups<TResult>(
            services, configuration, groups,
            (provider, group, platform) => new AsyncMachine<TResult>(create(provider, group), platform));
    }

    /// <summary>
    /// Adds a check for a readiness probe. Unlike a server's health check, it also fails while the server has no vote,
    /// so a rollout does not count on a learner. It covers all servers of the program.
    /// </summary>
    /// <param name="checks">The health checks of the host.</param>
    /// <param name="name">The name by which an endpoint selects the check.</param>
    /// <param name="tags">The tags by which an endpoint selects the check.</param>
    public static IHealthChecksBuilder AddServerReadiness(
        this IHealthChecksBuilder checks, string name, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(checks);
        return checks.Add(new(
            name, provider => new ServerReadiness(ServerRegistration.AllHosts(provider)), failureStatus: null, tags));
    }

    private static IServiceCollection AddGroups<TResult>(
        IServiceCollection services, IConfiguration configuration, int count,
        Func<IServiceProvider, GroupId, NodePlatform, IStateMachine<TResult>> create)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1, "groups");
        var options = ServerHostOptions.Read(configuration);
        var server = options.ToServerOptions(hosted: null);
        if (Has<HostedGroups<TResult>>(services))
            throw new InvalidOperationException(
                $"The program has a state machine with results of type {typeof(TResult).Name} already. Give the second "
                + "one another type, or use more groups.");

        var name = NameOf(configuration, server);
        var groups = new HostedGroups<TResult>(count);
        services.AddSingleton(groups);
        ServerRegistration.Add(services, key: groups, new(name, server.ClusterId), provider =>
        {
            var machines = new GroupMachines<TResult>((group, platform) => create(provider, group, platform));
            return new MachineRole<TResult>(options, server, provider, name, groups, machines);
        });
        return services;
    }

    private static string NameOf(IConfiguration configuration, KvServerOptions server) =>
        (configuration as IConfigurationSection)?.Path ?? server.ClusterId;

    private static bool Has<TService>(IServiceCollection services) =>
        services.Any(service => !service.IsKeyedService && service.ServiceType == typeof(TService));
}
