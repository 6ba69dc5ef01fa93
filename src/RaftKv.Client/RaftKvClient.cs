using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Client;

/// <summary>Makes Clerks on real sockets.</summary>
public static class RaftKvClient
{
    /// <summary>The cluster id that is used when none is given.</summary>
    public const string DefaultClusterId = "raftkv";

    /// <summary>Creates a Clerk. It connects on its first operation and owns a thread until it is disposed.</summary>
    /// <param name="endpoints">Comma-separated addresses of servers: <c>10.0.0.1:7001,10.0.0.2:7001</c>.</param>
    /// <param name="clusterId">The cluster's name.</param>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    /// <exception cref="ArgumentException">There is no address, or an address is listed twice.</exception>
    public static Clerk Connect(string endpoints, string clusterId = DefaultClusterId) =>
        Connect(Options(endpoints, clusterId));

    /// <summary>Creates a Clerk. It connects on its first operation and owns a thread until it is disposed.</summary>
    /// <exception cref="FormatException">An address is not of the form host:port.</exception>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    /// <exception cref="IOException">The files for TLS cannot be used.</exception>
    public static Clerk Connect(ClerkOptions options, ILoggerFactory? logging = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        foreach (var endpoint in options.Endpoints)
            HostPort.ParseRemote(endpoint);
        // The loop has the same clock, and its own timers are on time while the thread pool is busy.
        if (options.Time == TimeProvider.System)
            options = options with { Time = null };
        var platform = new ClientPlatform(logging ?? NullLoggerFactory.Instance, options.Tls);
        platform.AllowSilence(options.AttemptTimeout);
        return new Clerk(platform.Platform, options, platform)
        {
            // Without the caller's synchronization context, which could wait for itself.
            RunBlocking = static action => Task.Run(action).GetAwaiter().GetResult(),
        };
    }

    /// <summary>The default options for these servers. To change one, copy them using <c>with</c>.</summary>
    /// <param name="endpoints">Comma-separated addresses of servers.</param>
    /// <param name="clusterId">The cluster's name.</param>
    public static ClerkOptions Options(string endpoints, string clusterId = DefaultClusterId) => new()
    {
        Endpoints = endpoints.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
        ClusterId = clusterId,
    };
}
