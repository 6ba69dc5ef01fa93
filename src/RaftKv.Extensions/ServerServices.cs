using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Extensions;

/// <summary>Makes a program a server of the store, or of a state machine of its own.</summary>
/// <remarks>
/// The server starts and stops with the host, and ends the program after a fault. It logs to the host's loggers, and
/// has the meter <c>RaftKv</c>. Its health check has the name of its section of the configuration. That
/// section is read when the host starts, and a wrong setting ends the start with an
/// <see cref="OptionsValidationException"/>.
/// </remarks>
public static class ServerServices
{
    /// <summary>
    /// Adds a server of the key-value store, and a <see cref="Clerk"/> for it, also as <see cref="IClerk"/>. The server
    /// starts as soon as another service of the host needs it, and stops after them all.
    /// </summary>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">
    /// A section with <c>Id</c>, <c>Members</c>, <c>DataDirectory</c>, and <c>Start</c> for a first start.
    /// </param>
    /// <exception cref="InvalidOperationException">The program has a Clerk already.</exception>
    public static IServiceCollection AddRaftKvServer(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ClerkOfOnlyClass.Withdraw(services);
        if (Has<Clerk>(services))
            throw new InvalidOperationException(
                "The program has a Clerk already. AddRaftKvServer registers its own, so call it only once, and without "
                + "AddRaftKv.");

        var section = new ServerSection(configuration);
        var api = new StoreApiRegistration();
        services.AddSingleton(api);
        var hostOf = ServerRegistration.Add(
            services, key: typeof(Clerk), new(NameOf(section), section),
            provider => CreateStore(section, api, provider));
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
    /// <exception cref="ArgumentException">The number of groups is not positive.</exception>
    /// <exception cref="InvalidOperationException">This type of result is taken.</exception>
    public static IServiceCollection AddStateMachine<TResult>(
        this IServiceCollection services, IConfiguration configuration,
        Func<IServiceProvider, GroupId, IStateMachine<TResult>> create, int groups = 1)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddGroups<TResult>(
            services, configuration, groups,
            (provider, setup, group, _) => new LoopMachine<TResult>(setup.Temporary is null
                ? create(provider, group)
                : new RehearsedMachine<TResult>(() => create(provider, group))));
    }

    /// <summary>Like <see cref="AddStateMachine"/>, but for a state machine that is slow or on a disk.</summary>
    /// <typeparam name="TResult">The type of the results. Each state machine of a program needs its own.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">A section like that of <see cref="AddRaftKvServer"/>.</param>
    /// <param name="create">
    /// Creates a state machine for a group, and another one after a repair. The host disposes it after its last call.
    /// </param>
    /// <param name="groups">The number of groups, each with its own log and leader. It cannot change later.</param>
    /// <exception cref="ArgumentException">The number of groups is not positive.</exception>
    /// <exception cref="InvalidOperationException">This type of result is taken.</exception>
    public static IServiceCollection AddAsyncStateMachine<TResult>(
        this IServiceCollection services, IConfiguration configuration,
        Func<IServiceProvider, GroupId, IAsyncStateMachine<TResult>> create, int groups = 1)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddAsyncGroups(services, configuration, groups, (provider, _, group) => create(provider, group));
    }

    /// <summary>Like the other overload, for a state machine that has files.</summary>
    /// <typeparam name="TResult">The type of the results. Each state machine of a program needs its own.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">A section like that of <see cref="AddRaftKvServer"/>.</param>
    /// <param name="create">
    /// Creates a state machine for a group. It gets the full path of a directory for its files, which exists, lies in
    /// the server's data directory, and belongs to that group alone.
    /// </param>
    /// <param name="groups">The number of groups, each with its own log and leader. It cannot change later.</param>
    /// <exception cref="ArgumentException">The number of groups is not positive.</exception>
    /// <exception cref="InvalidOperationException">This type of result is taken.</exception>
    public static IServiceCollection AddAsyncStateMachine<TResult>(
        this IServiceCollection services, IConfiguration configuration,
        Func<IServiceProvider, GroupId, string, IAsyncStateMachine<TResult>> create, int groups = 1)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddAsyncGroups(services, configuration, groups, (provider, setup, group) =>
        {
            var directory = Path.Combine(setup.Options.DataDirectory, $"machine-{group.Value}");
            return create(provider, group, Directory.CreateDirectory(directory).FullName);
        });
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

    /// <summary>
    /// For tests: makes each server of the program the only member of a new cluster, with a free port on the loopback
    /// address and a temporary directory. The directory is deleted when the server ends. So tests can run in parallel,
    /// and never touch the data or the cluster that the program's settings name.
    /// </summary>
    /// <remarks>
    /// The servers ignore their settings for members, addresses, the directory, the start, TLS and permissions. All
    /// other settings apply. It does not matter whether you call this before or after you add the servers.
    /// From the host's start on, the setting <c>DataDirectory</c> names the temporary directory. A state machine goes
    /// on from its own snapshots, so a test meets a broken one.
    /// </remarks>
    /// <param name="services">The services of a host.</param>
    public static IServiceCollection UseTemporaryRaftKvServers(this IServiceCollection services)
    {
        services.TryAddTransient(_ => new TemporaryServer());
        return services;
    }

    private static StoreRole CreateStore(ServerSection section, StoreApiRegistration api, IServiceProvider provider)
    {
        var content = new ServerContent(HasStore: true, HasEtcdApi: api.Create is not null);
        var setup = ServerSetup.Read(section, content, provider);
        var store = new HostedStore(
            HostPort.Parse(setup.Server.Address).Host, UsesTls: setup.Options.Tls() is not null,
            ChecksClients: setup.Options.ClientCaFile.Length > 0, setup.Options.AllowPlaintext);
        try
        {
            return new StoreRole(setup, provider, api.Create?.Invoke(store));
        }
        catch (ArgumentException problem)
        {
            throw section.Refusal(problem.Message);
        }
    }

    private static IServiceCollection AddAsyncGroups<TResult>(
        IServiceCollection services, IConfiguration configuration, int count,
        Func<IServiceProvider, ServerSetup, GroupId, IAsyncStateMachine<TResult>> create) => AddGroups<TResult>(
            services, configuration, count,
            (provider, setup, group, platform) => new AsyncMachine<TResult>(
                setup.Temporary is null
                    ? create(provider, setup, group)
                    : new RehearsedAsyncMachine<TResult>(() => create(provider, setup, group)),
                platform));

    private static IServiceCollection AddGroups<TResult>(
        IServiceCollection services, IConfiguration configuration, int count,
        Func<IServiceProvider, ServerSetup, GroupId, NodePlatform, IReplicaMachine<TResult>> create)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1, "groups");
        ArgumentNullException.ThrowIfNull(configuration);
        if (Has<HostedGroups<TResult>>(services))
            throw new InvalidOperationException(
                $"The program has a state machine with results of type {typeof(TResult).Name} already. Give the second "
                + "one another type, or use more groups.");

        var section = new ServerSection(configuration);
        var name = NameOf(section);
        // The groups depend on no service, because those that the server needs, such as a logger, may depend on them.
        var groups = new HostedGroups<TResult>(count);
        services.AddSingleton(groups);
        ServerRegistration.Add(services, key: groups, new(name, section), provider =>
        {
            var setup = ServerSetup.Read(section, new ServerContent(HasStore: false), provider);
            var machines = new GroupMachines<TResult>((group, platform) => create(provider, setup, group, platform));
            var role = new MachineRole<TResult>(setup, provider, name, groups, machines);
            groups.Expect(setup.Server.Replica.Raft, role.Need);
            return role;
        });
        return services;
    }

    private static string NameOf(ServerSection section) => section.Path ?? section.ClusterId;

    private static bool Has<TService>(IServiceCollection services) =>
        services.Any(service => !service.IsKeyedService && service.ServiceType == typeof(TService));
}
