using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>A URL in etcd's flags: a scheme, a host and a port, and nothing else.</summary>
/// <param name="UsesTls">Whether the scheme is <c>https</c>.</param>
/// <param name="Address">The host and the port.</param>
internal readonly record struct EtcdUrl(bool UsesTls, HostPort Address)
{
    private bool IsLoopback =>
        Address.Host == "localhost" || (IPAddress.TryParse(Address.Host, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>Reads a URL.</summary>
    /// <param name="text">The URL.</param>
    /// <param name="flag">The flag that has it, for the message.</param>
    /// <param name="isForListening">Whether the port may be 0, which lets the system choose one.</param>
    /// <exception cref="UsageException">The text is no such URL.</exception>
    public static EtcdUrl Parse(string text, string flag, bool isForListening = false)
    {
        if (text.Trim().Split("://") is not [var scheme and ("http" or "https"), var address]
            || address.AsSpan().ContainsAny("/?#@"))
            throw new UsageException($"--{flag} needs http://HOST:PORT or https://HOST:PORT, but has '{text}'.");
        Func<string, HostPort> parse = isForListening ? HostPort.Parse : HostPort.ParseRemote;
        try
        {
            return Encoding.UTF8.GetByteCount(address) <= Member.MaxAddressBytes
                ? new EtcdUrl(scheme == "https", parse(address))
                : throw new FormatException($"An address has at most {Member.MaxAddressBytes} bytes.");
        }
        catch (FormatException problem)
        {
            throw new UsageException($"--{flag}: {problem.Message}");
        }
    }

    /// <summary>
    /// Chooses the one that counts among the peer URLs of a member. Every member makes the same choice, whatever the
    /// order is.
    /// </summary>
    public static EtcdUrl Choose(IEnumerable<EtcdUrl> urls) =>
        urls.OrderBy(url => url.IsLoopback).ThenBy(url => $"{url}", StringComparer.Ordinal).First();

    /// <summary>Whether only a name server can tell if this URL and another lead to the same place.</summary>
    public bool MayBeAliasOf(EtcdUrl other) =>
        this != other && UsesTls == other.UsesTls && Address.Port == other.Address.Port
        && !(IPAddress.IsValid(Address.Host) && IPAddress.IsValid(other.Address.Host));

    /// <summary>Where to listen for this URL. As in Go, 0.0.0.0 includes IPv6.</summary>
    /// <exception cref="UsageException">The host is a name.</exception>
    public IPEndPoint ToEndPoint(string flag) => new(
        Address.Host switch
        {
            "localhost" => IPAddress.Loopback,
            "0.0.0.0" when Socket.OSSupportsIPv6 => IPAddress.IPv6Any,
            var host when IPAddress.TryParse(host, out var ip) => WildcardAddress.FitToKernel(ip),
            _ => throw new UsageException($"--{flag} needs an IP address or localhost, but has '{this}'."),
        },
        Address.Port);

    /// <inheritdoc/>
    public override string ToString() => $"{(UsesTls ? "https" : "http")}://{Address}";
}
