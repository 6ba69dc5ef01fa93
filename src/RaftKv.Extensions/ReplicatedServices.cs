using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Classes;

namespace RaftKv.Extensions;

/// <summary>Makes a program a server of a replicated class.</summary>
public static class ReplicatedServices
{
    /// <summary>
    /// Adds a server that starts and stops with the host, a health check with the name of the class, and a
    /// <see cref="ReplicatedClient{T}"/>. The server logs to the host's loggers, and has the meter <c>RaftKv</c>. It
    /// stops after the host's other services, so they can still call it.
    /// </summary>
    /// <typeparam name="T">The class. Its public methods are its commands and its queries.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">
    /// A section with <c>Id</c>, <c>Members</c> and <c>DataDirectory</c>. At a server's first start, it also needs
    /// <c>Start</c>: <c>Init</c> or <c>Join</c>. With <c>Auto</c>, the settings are the same at every start.
    /// </param>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    /// <exception cref="ArgumentException">An option is missing or out of range; the message names it.</exception>
    /// <exception cref="InvalidOperationException">An option is unknown, or has another type.</exception>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    public static IServiceCollection AddReplicated<T>(this IServiceCollection services, IConfiguration configuration)
        where T : class, new()
    {
        var options = ClassHostOptions.Read(configuration);
        var server = options.ToServerOptions(ReplicatedClass.ForServer(typeof(T)));
        services.AddKeyedSingleton(typeof(T), (provider, _) => new ClassHost(
            options, server, new OwnCluster(options.DataDirectory), provider.GetRequiredService<ILoggerFactory>(),
            provider.GetRequiredService<IHostApplicationLifetime>()));
        services.AddSingleton<IHostedService>(HostOf);
        services.AddSingleton(provider => new ReplicatedClient<T>(HostOf(provider).Clerk)
        {
            LocalServer = [server.Address],
            Stopping = provider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping,
        });
        services.AddHealthChecks().Add(new(typeof(T).Name, HostOf, failureStatus: null, tags: null));
        return services;

        static ClassHost HostOf(IServiceProvider provider) => provider.GetRequiredKeyedService<ClassHost>(typeof(T));
    }
}
