using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>Adds a <see cref="Clerk"/> on a platform of the program's own to a container.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClerkServiceCollectionExtensions
{
    /// <summary>Adds one Clerk, unless the container has one. Dispose of the container with DisposeAsync.</summary>
    /// <param name="services">The container.</param>
    /// <param name="platform">Provides the Clerk's platform, which must outlive the Clerk.</param>
    /// <param name="options">Settings of the Clerk.</param>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    [Obsolete("Use AddRaftKv of the package RaftKv.Extensions."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddRaftKvClerk(
        this IServiceCollection services, Func<IServiceProvider, NodePlatform> platform, ClerkOptions options)
    {
        options.Validate();
        services.TryAddSingleton(provider => new Clerk(platform(provider), options));
        return services;
    }
}
