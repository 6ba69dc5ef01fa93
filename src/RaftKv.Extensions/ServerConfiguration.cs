using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftKv.Extensions;

/// <summary>Adds the keys of the store that a program hosts to that program's configuration.</summary>
public static class ServerConfiguration
{
    /// <summary>
    /// Adds the keys that begin with a prefix, and reloads them when they change. The prefix is cut off, and a slash
    /// separates sections like a colon. The keys come from the server of <c>AddRaftKvServer</c>, or else from that of
    /// the program's only replicated class.
    /// </summary>
    /// <remarks>
    /// The keys are absent until the host starts. The start waits for them for at most ten election timeouts, and then
    /// goes on. The server's health check and its readiness fail until the keys have arrived.
    /// </remarks>
    /// <param name="builder">The builder of the application.</param>
    /// <param name="prefix">The prefix, for example <c>config/shop/</c>.</param>
    public static IHostApplicationBuilder AddRaftKvServerConfiguration(
        this IHostApplicationBuilder builder, string prefix)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(prefix);
        var settings = new OwnStoreSettings();
        builder.Configuration.Add(settings);
        AddService(builder.Services, settings, prefix);
        return builder;
    }

    /// <summary>Adds the keys like the other overload, for a host that is built with callbacks.</summary>
    /// <param name="builder">The builder of the host.</param>
    /// <param name="prefix">The prefix, for example <c>config/shop/</c>.</param>
    public static IHostBuilder AddRaftKvServerConfiguration(this IHostBuilder builder, string prefix)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(prefix);
        var settings = new OwnStoreSettings();
        return builder.ConfigureAppConfiguration((_, configuration) => configuration.Add(settings))
            .ConfigureServices((_, services) => AddService(services, settings, prefix));
    }

    // AddHostedService would ignore a second prefix.
    private static void AddService(IServiceCollection services, OwnStoreSettings settings, string prefix) =>
        services.AddSingleton<IHostedService>(provider => new OwnStoreSettingsService(settings, prefix, provider));
}
