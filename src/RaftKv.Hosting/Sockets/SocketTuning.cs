using System.Net;
using System.Net.Sockets;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The options of TCP sockets. Each one only makes something quicker, so a connection goes on without an option that
/// the system lacks. Windows Server 2016, for example, cannot set the number of keep-alive probes.
/// </summary>
internal static class SocketTuning
{
    private const int Probes = 3;
    private const int LongestKeepAliveSeconds = 32_767;

    /// <summary>Linux's <c>TCP_USER_TIMEOUT</c>.</summary>
    private const int UserTimeoutOption = 18;

    /// <summary>Linux's <c>TCP_NOTSENT_LOWAT</c>. It does not limit the bytes in flight.</summary>
    private const int UnsentLimitOption = 25;

    /// <summary>The kernel still sends these bytes when the process hangs, and they pass for signs of life.</summary>
    private const int MostUnsentBytes = 32 * 1024;

    /// <summary>Windows' <c>SIO_TCP_INITIAL_RTO</c>.</summary>
    private const int InitialRtoControl = unchecked((int)0x98000011);

    /// <summary>A <c>TCP_INITIAL_RTO_PARAMETERS</c> with the usual round trip and no retransmission of a SYN.</summary>
    private static readonly byte[] _noSynRetransmissions = [0xFF, 0xFF, 0xFE, 0];

    /// <summary>Makes a connection send at once, and close when its peer has been silent for a time.</summary>
    /// <remarks>TCP_USER_TIMEOUT does that where it exists, and keep-alive probes do it on idle connections.</remarks>
    public static void ForConnection(Socket socket, TimeSpan peerTimeout)
    {
        var seconds = Math.Clamp((int)peerTimeout.TotalSeconds / 2, Probes, LongestKeepAliveSeconds);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.NoDelay, 1);
        TrySet(socket, SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, seconds);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, seconds / Probes);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
        if (!OperatingSystem.IsLinux())
            return;
        var milliseconds = BitConverter.GetBytes((int)peerTimeout.TotalMilliseconds);
        Try(() => socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, UserTimeoutOption, milliseconds));
        var unsentBytes = BitConverter.GetBytes(MostUnsentBytes);
        Try(() => socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, UnsentLimitOption, unsentBytes));
    }

    /// <summary>Makes Windows report at once that nothing listens at an address of this machine.</summary>
    /// <remarks>
    /// Windows repeats a refused SYN for two seconds. The control that stops this also stops it from repeating a lost
    /// SYN, so it is safe only on loopback. Versions before 1709 would take its value for 254 retransmissions.
    /// </remarks>
    public static void ForDial(Socket socket, IPAddress server)
    {
        if (OperatingSystem.IsWindowsVersionAtLeast(10, 0, 16299) && IPAddress.IsLoopback(server))
            Try(() => socket.IOControl(InitialRtoControl, _noSynRetransmissions, null));
    }

    private static void TrySet(Socket socket, SocketOptionLevel level, SocketOptionName name, int value) =>
        Try(() => socket.SetSocketOption(level, name, value));

    private static void Try(Action set)
    {
        try
        {
            set();
        }
        catch (SocketException)
        {
            // If the connection itself has failed, its first read says so.
        }
    }
}
