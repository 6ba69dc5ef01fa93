using System.Net;
using System.Net.Sockets;
using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints how blocked calls end when another thread closes their socket, and some errors.</summary>
internal static class SocketMembers
{
    public static void Print()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var reader = NewSocket();
        reader.Connect(listener.LocalEndpoint);
        using var accepted = listener.AcceptSocket();
        using var writer = NewSocket();
        writer.Connect(listener.LocalEndpoint);
        using var deaf = listener.AcceptSocket();
        Show(() => accepted.RemoteEndPoint!.Equals(reader.LocalEndPoint));
        Show(() => Ends(() => reader.Receive(new byte[1]), reader.Dispose));
        Show(() => Ends(() => Flood(writer), writer.Dispose));
        Show(() => Ends(() => listener.AcceptSocket(), listener.Stop));

        using var bound = NewSocket();
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var refused = NewSocket();
        refused.Blocking = false;
        Show(() => refused.Connect(bound.LocalEndPoint!));
        Show(() => refused.Poll(TimeSpan.FromSeconds(10), SelectMode.SelectError));
        Show(() => refused.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error));
        Show(() => bound.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, new byte[1]));
        Show(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Icmp).Dispose());
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static void Flood(Socket socket)
    {
        while (true)
            socket.Send(new byte[1 << 16]);
    }

    /// <summary>On a real machine, the close may come first. So the call's exception is not compared.</summary>
    private static bool Ends(Action call, Action close)
    {
        var blocked = Task.Run(call);
        Thread.Sleep(100);
        return Task.WaitAny([Task.WhenAll(blocked, Task.Run(close))], TimeSpan.FromSeconds(10)) == 0;
    }
}
