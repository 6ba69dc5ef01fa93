using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftKv.Classes;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>Makes a program a server of a replicated class.</summary>
public static class ReplicatedServices
{
    /// <summary>
    /// Adds a server that starts and stops with the host, a health check with the name of the class, and a
    /// <see cref="ReplicatedClient{T}"/>. The server logs to the host's loggers, and has the meter <c>RaftKv</c>. It
    /// stops after the host's other services, so they can still call it.
    /// </summary>
    /// <remarks>
    /// The client's <see cref="Clerk"/> is a keyed service with the key <c>typeof(T)</c>, for locks and keys. It has
    /// the server's addresses, cluster id and certificates. The host disposes it. In a program without another class
    /// or Clerk, it is also the service without a key, so that the cache and the health check use it.
    /// </remarks>
    /// <typeparam name="T">The class. Its public methods are its commands and its queries.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">
    /// A section with <c>Id</c>, <c>Members</c> and <c>DataDirectory</c>. At a server's first start, it also needs
    /// <c>Start</c>: <c>Init</c> or <c>Join</c>. With <c>Auto</c>, the settings are the same at every start. The
    /// section is read when the host starts, and a wrong setting ends that start.
    /// </param>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    [RequiresUnreferencedCode(ClassReflection.Reason)]
    [RequiresDynamicCode(ClassReflection.Reason)]
    public static IServiceCollection AddReplicated<T>(this IServiceCollection services, IConfiguration configuration)
        where T : class, new() => Add<T>(services, configuration, failureStatus: null, tags: null);

    [RequiresUnreferencedCode(ClassReflection.Reason)]
    [RequiresDynamicCode(ClassReflection.Reason)]
    internal static IServiceCollection Add<T>(
        IServiceCollection services, IConfiguration configuration, HealthStatus? failureStatus,
        IEnumerable<string>? tags)
        where T : class, new()
    {
        ArgumentNullException.ThrowIfNull(configuration);
        var section = new ServerSection(configuration);
        var content = new ServerContent(HasStore: true, ReplicatedClass.ForServer(typeof(T)));
        var own = new ServerRegistration(typeof(T).Name, section)
        {
            FailureStatus = failureStatus,
            Tags = tags,
        };
        var hostOf = ServerRegistration.Add(
            services, key: typeof(T), own,
            provider => new ClassRole(ServerSetup.Read(section, content, provider), provider));
        services.AddKeyedSingleton(typeof(T), (provider, _) => RaftKvServices.ForContainer(ClerkOf(provider)));
        ClerkOfOnlyClass.Offer(services, typeof(T));
        services.AddSingleton(provider => new ReplicatedClient<T>(ClerkOf(provider))
        {
            LocalServer = ServersOf(hostOf(provider).Role),
            Stopping = provider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping,
        });
        return services;

        Clerk ClerkOf(IServiceProvider provider) => ((ClassRole)hostOf(provider).Role).Clerk;
    }

    /// <summary>The others answer for this program's server while that differs.</summary>
    private static string[] ServersOf(ServerRole role) =>
        [.. role.Options.Members.Values.Prepend(role.Server.Address).Distinct()];
}
