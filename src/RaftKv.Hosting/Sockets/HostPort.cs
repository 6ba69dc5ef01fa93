using System.Globalization;
using System.Net;

namespace RaftKv.Hosting.Sockets;

/// <summary>An address as users write it: <c>127.0.0.1:7001</c>, <c>[::1]:7001</c> or <c>name:7001</c>.</summary>
internal readonly record struct HostPort(string Host, int Port)
{
    /// <summary>The longest host name that DNS allows, in characters (RFC 1035, without the root's dot).</summary>
    private const int MaxHostLength = 253;

    /// <summary>Whether only this machine can reach the address. Any other address needs TLS by default.</summary>
    public bool IsLoopback => Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(Host, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>Reads an address.</summary>
    /// <exception cref="FormatException">The text is not of one of these forms; the message says why.</exception>
    public static HostPort Parse(string text)
    {
        if (text.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme)
            throw new FormatException(
                $"'{text}' is a URL, but an address has the form host:port. Leave out '{text[..(scheme + 3)]}'.");
        var colon = text.LastIndexOf(':');
        if (colon <= 0)
            throw new FormatException($"'{text}' is not of the form host:port.");
        if (!int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            || port > IPEndPoint.MaxPort)
            throw new FormatException($"The port of '{text}' is not a number from 0 to {IPEndPoint.MaxPort}.");
        var host = text[..colon];
        if (host.StartsWith('[') && host.EndsWith(']'))
            host = host[1..^1];
        else if (host.Contains(':', StringComparison.Ordinal))
            throw new FormatException($"Put the IPv6 address of '{text}' in brackets: [::1]:7001.");
        if (host.Length > MaxHostLength)
            throw new FormatException($"The host name has {host.Length} characters; the limit is {MaxHostLength}.");
        return Uri.CheckHostName(host) == UriHostNameType.Unknown
            ? throw new FormatException($"The host of '{text}' is neither an IP address nor a host name.")
            : new HostPort(host, port);
    }

    /// <summary>Parses an address to connect to. Port 0 is refused: only a listener can use it.</summary>
    /// <exception cref="FormatException">The text is not of one of these forms; the message says why.</exception>
    public static HostPort ParseRemote(string text) => Parse(text) is { Port: > 0 } address
        ? address
        : throw new FormatException($"The port of '{text}' is 0. Give the server's port.");

    /// <inheritdoc/>
    public override string ToString() =>
        Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
