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
    public static IServiceCollection AddReplicated<T>(
        this IServiceCollection services, IConfiguration configuration, HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
        where T : class, new() => ReplicatedServices.Add<T>(services, configuration, failureStatus, tags);
}
