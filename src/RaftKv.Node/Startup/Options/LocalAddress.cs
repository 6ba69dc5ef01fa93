using System.Net;
using System.Net.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>Checks addresses of this machine.</summary>
internal static class LocalAddress
{
    /// <summary>
    /// Checks that an address is free, so that the launcher can report the problem before it starts a node.
    /// </summary>
    /// <exception cref="IOException">The address is in use.</exception>
    public static void RequireFree(string address, string advice)
    {
        // If the address has a host name, the node itself checks it.
        if (!IPEndPoint.TryParse(address, out var endPoint))
            return;
        try
        {
            using var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(endPoint);
        }
        catch (SocketException exception)
        {
            throw new IOException($"Cannot listen at {address}: {exception.Message}.{advice}", exception);
        }
    }
}
