using System.Net.Sockets;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The exceptions that the resolver and the socket layer throw for bad addresses and failed calls. The resolver throws
/// <see cref="ArgumentException"/> for a name of more than 255 characters, where others get a
/// <see cref="SocketException"/>. None of them may reach the loop: it would stop the node.
/// </summary>
internal static class SocketFailure
{
    public static bool Includes(Exception exception) => exception is
        SocketException or ArgumentException or FormatException or InvalidOperationException or NotSupportedException;
}
