using System.Net.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>Tells systemd that a service of <c>Type=notify</c>, such as Debian's etcd, has started.</summary>
internal static class ServiceManager
{
    /// <returns>Why the message was not sent; <see langword="null"/> if it was, or nobody waits for it.</returns>
    public static string? SayReady()
    {
        if (Variables.Read("NOTIFY_SOCKET") is not { } path)
            return null;
        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            socket.Blocking = false;
            socket.SendTo("READY=1"u8, new UnixDomainSocketEndPoint(path[0] == '@' ? $"\0{path[1..]}" : path));
            return null;
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return $"Cannot tell systemd at {path} that the member is ready: {failure.Message}";
        }
    }
}
