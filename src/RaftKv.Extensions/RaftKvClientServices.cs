using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using OpenTelemetry.Trace;
using RaftKv.Client;
using RaftKv.Diagnostics;

namespace RaftKv.Extensions;

/// <summary>Registers a Clerk from a connection string, with its health check and its traces.</summary>
/// <remarks>
/// The string has the form <c>Endpoints=10.0.0.1:7001,10.0.0.2:7001;ClusterId=shop</c>. It may also have <c>CaFile</c>,
/// <c>CertFile</c>, <c>KeyFile</c>, <c>AttemptTimeout</c> and <c>OperationTimeout</c>. If it is missing or wrong, the
/// start of the host ends with an <see cref="InvalidOperationException"/>.
/// </remarks>
public static class RaftKvClientServices
{
    /// <summary>Registers the program's <see cref="Clerk"/>, also as <see cref="IClerk"/>.</summary>
    /// <param name="builder">The host.</param>
    /// <param name="connectionName">The name of the string in <c>ConnectionStrings</c>.</param>
    /// <param name="configure">Changes the options that the string gives.</param>
    /// <exception cref="InvalidOperationException">The program has a Clerk already.</exception>
    public static IHostApplicationBuilder AddRaftKvClient(
        this IHostApplicationBuilder builder, string connectionName, Func<ClerkOptions, ClerkOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ClerkOfOnlyClass.Withdraw(builder.Services);
        return Add(builder, connectionName, key: null, configure);
    }

    /// <summary>Registers a further Clerk. The name of its connection string is its key in the services.</summary>
    /// <inheritdoc cref="AddRaftKvClient"/>
    public static IHostApplicationBuilder AddKeyedRaftKvClient(
        this IHostApplicationBuilder builder, string connectionName, Func<ClerkOptions, ClerkOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return Add(builder, connectionName, key: connectionName, configure);
    }

    /// <summary>Reads a connection string, for example to take settings from that store.</summary>
    /// <exception cref="InvalidOperationException">The string is missing or wrong.</exception>
    public static ClerkOptions GetRaftKvOptions(this IConfiguration configuration, string connectionName)
    {
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        // Where a variable's name can have no hyphen, Aspire writes an underscore.
        var text = configuration.GetConnectionString(connectionName)
            ?? configuration.GetConnectionString(connectionName.Replace('-', '_'));
        return ConnectionString.Parse(connectionName, text);
    }

    private static IHostApplicationBuilder Add(
        IHostApplicationBuilder builder, string name, string? key, Func<ClerkOptions, ClerkOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var services = builder.Services;
        if (services.Any(each => each.ServiceType == typeof(Clerk) && Equals(each.ServiceKey, key)))
            throw new InvalidOperationException(
                "The program has that Clerk already. For another store, call AddKeyedRaftKvClient with another name.");

        services.AddKeyedSingleton(key, (provider, _) =>
        {
            var options = provider.GetRequiredService<IConfiguration>().GetRaftKvOptions(name);
            return RaftKvServices.Connect(configure?.Invoke(options) ?? options, provider);
        });
        // A wrong string ends the start, unless a test has replaced the Clerk.
        services.AddOptions<Start>(name).ValidateOnStart()
            .Configure<IServiceProvider>((_, provider) => provider.GetRequiredKeyedService<IClerk>(key));
        services.AddKeyedSingleton<IClerk>(key, (provider, _) => ClerkOf(provider));
        services.AddHealthChecks().Add(new HealthCheckRegistration(
            $"raftkv-{name}", provider => new RaftKvHealthCheck(ClerkOf(provider), RaftKvServices.CheckTimeout),
            failureStatus: null, tags: null));
        services.ConfigureOpenTelemetryTracerProvider(traces => traces.AddSource(Tracing.SourceName));
        return builder;

        Clerk ClerkOf(IServiceProvider provider) => provider.GetRequiredKeyedService<Clerk>(key);
    }

    private sealed class Start;
}
