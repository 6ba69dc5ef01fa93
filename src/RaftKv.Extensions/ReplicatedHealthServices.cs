using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace RaftKv.Extensions;

// Programs that choose their class at run time find ReplicatedServices.AddReplicated by its name. An overload in that
// class would make their search ambiguous.

/// <summary>Makes a program a server of a replicated class, with settings for its health check.</summary>
public static class ReplicatedHealthServices
{
    /// <summary>Adds a server like <see cref="ReplicatedServices.AddReplicated{T}"/>.</summary>
    /// <typeparam name="T">The class.</typeparam>
    /// <param name="services">The services of a host.</param>
    /// <param name="configuration">The server's section of the configuration.</param>
    /// <param name="failureStatus">What the health check reports when it fails. Default: unhealthy.</param>
    /// <param name="tags">The tags by which an endpoint selects the health check.</param>
    [RequiresUnreferencedCode(ClassReflection.Reason)]
    [RequiresDynamicCode(ClassReflection.Reason)]
    public static IServiceCollection AddReplicated<T>(
        this IServiceCollection services, IConfiguration configuration, HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
        where T : class, new() => ReplicatedServices.Add<T>(services, configuration, failureStatus, tags);

    /// <summary>
    /// Adds a check for a readiness probe. Unlike the health check of the class, it fails while the server has no vote,
    /// and a fault of the class never fails it on all servers. So a command can still arrive to correct the state.
    /// </summary>
    /// <typeparam name="T">A class for which the program calls <c>AddReplicated</c>.</typeparam>
    /// <param name="checks">The health checks of the host.</param>
    /// <param name="name">The name by which an endpoint selects the check.</param>
    /// <param name="tags">The tags by which an endpoint selects the check.</param>
    public static IHealthChecksBuilder AddReplicatedReadiness<T>(
        this IHealthChecksBuilder checks, string name, IEnumerable<string>? tags = null)
        where T : class
    {
        return checks.Add(
            new(name, provider => new ServerReadiness([HostOf(provider)]), failureStatus: null, tags));

        static ServerHost HostOf(IServiceProvider provider) => provider.GetKeyedService<ServerHost>(typeof(T))
            ?? throw new InvalidOperationException(
                $"This program is no server of {typeof(T).Name}. Call AddReplicated<{typeof(T).Name}>, too.");
    }
}
