using System.Net;
using Microsoft.Extensions.Logging;

namespace RaftKv.Hosting.Sockets;

/// <summary>Tells the operator where a node listens whose address has a host name.</summary>
internal static partial class BoundAddress
{
    /// <param name="logger">The log.</param>
    /// <param name="address">The host and port in the options.</param>
    /// <param name="bound">What this machine has resolved them to.</param>
    public static void Log(ILogger logger, string address, IPEndPoint bound)
    {
        var host = HostPort.Parse(address).Host;
        if (IPAddress.TryParse(host, out _))
            return;
        var isMeantLocally = host.Split('.').Contains("localhost", StringComparer.OrdinalIgnoreCase);
        if (IPAddress.IsLoopback(bound.Address) && !isMeantLocally)
            LogLoopback(logger, bound, host);
        else
            LogBound(logger, bound, host);
    }

    [LoggerMessage(LogLevel.Information, "the node listens at {Bound}, the address of {Host}")]
    private static partial void LogBound(ILogger logger, IPEndPoint bound, string host);

    [LoggerMessage(
        LogLevel.Warning,
        "the node listens only at the loopback address {Bound}, so no other machine can reach it. This machine "
        + "resolves {Host} to that address, as /etc/hosts does on Debian. Correct that entry, or set ListenAddress")]
    private static partial void LogLoopback(ILogger logger, IPEndPoint bound, string host);
}
