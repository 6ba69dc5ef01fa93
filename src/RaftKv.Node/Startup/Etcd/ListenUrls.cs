using System.Net;
using System.Net.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>Reads the URLs at which a member listens. They may have port 0 or name a socket file.</summary>
internal static class ListenUrls
{
    /// <summary>Whether a URL names a Unix socket.</summary>
    public static bool IsUnix(string url) => url.Split(':')[0] is "unix" or "unixs";

    /// <summary>The end points in a flag, each once.</summary>
    /// <exception cref="UsageException">A URL is invalid.</exception>
    public static (EndPoint EndPoint, bool UsesTls)[] Read(EtcdArguments flags, string flag) =>
        [.. flags.Items(flag).Select(url => IsUnix(url) ? ReadUnix(url, flag) : ReadIp(url, flag)).Distinct()];

    /// <summary>The end points in a flag that takes no Unix sockets.</summary>
    /// <exception cref="UsageException">A URL is invalid.</exception>
    public static (IPEndPoint EndPoint, bool UsesTls)[] ReadIp(EtcdArguments flags, string flag) =>
        [.. flags.Items(flag).Select(url => ReadIp(url, flag)).Distinct()];

    private static (IPEndPoint EndPoint, bool UsesTls) ReadIp(string text, string flag)
    {
        var url = EtcdUrl.Parse(text, flag, isForListening: true);
        return (url.ToEndPoint(flag), url.UsesTls);
    }

    /// <summary>As in etcd, <c>unix://localhost:2379</c> is the file <c>localhost:2379</c>.</summary>
    private static (EndPoint EndPoint, bool UsesTls) ReadUnix(string url, string flag)
    {
        var parts = url.Split(':', 2);
        var path = parts.ElementAtOrDefault(1) ?? "";
        if (path.StartsWith("//", StringComparison.Ordinal))
            path = path[2..];
        try
        {
            return (new UnixDomainSocketEndPoint(path), parts[0] == "unixs");
        }
        catch (ArgumentException)
        {
            throw new UsageException($"--{flag}: the path in '{url}' is empty, or too long for a socket.");
        }
    }
}
