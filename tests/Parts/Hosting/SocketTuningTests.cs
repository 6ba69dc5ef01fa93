using System.Net;
using System.Net.Sockets;
using RaftKv.Hosting.Sockets;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class SocketTuningTests
{
    private static readonly TimeSpan _peerTimeout = TimeSpan.FromSeconds(10);

    [Fact]
    public void A_connection_sends_at_once_and_probes_its_peer()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

        SocketTuning.ForConnection(socket, _peerTimeout);

        Assert.True(socket.NoDelay);
        Assert.NotEqual(0, socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
    }

    [LinuxFact]
    public void The_kernel_keeps_little_that_it_could_send_for_a_process_that_hangs()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 16 * 1024;
        listener.Start();
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(listener.LocalEndpoint);
        socket.Blocking = false;

        SocketTuning.ForConnection(socket, _peerTimeout);

        Assert.InRange(socket.Send(new byte[4 << 20]), 1, 256 * 1024);
    }

    /// <remarks>A socket of UDP stands for a system without the options of TCP.</remarks>
    [Fact]
    public void An_option_that_the_system_lacks_is_no_failure()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

        Assert.Null(Record.Exception(() => SocketTuning.ForConnection(socket, _peerTimeout)));
    }
}
