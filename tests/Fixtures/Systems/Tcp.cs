using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>Clients that rely on the TCP of Linux, and their server "peer".</summary>
internal static class Tcp
{
    public static async Task ListenSilentlyAsync()
    {
        using var listener = new TcpListener(IPAddress.Any, 80);
        listener.Start();
        await Task.Delay(Timeout.Infinite);
    }

    public static async Task EchoAsync()
    {
        using var listener = new TcpListener(IPAddress.Any, 80);
        listener.Start();
        using var client = await listener.AcceptTcpClientAsync();
        await client.GetStream().CopyToAsync(client.GetStream());
    }

    /// <summary>Handles no error: a partition of seconds only delays a connection.</summary>
    public static async Task OutlastPartitionsAsync()
    {
        using var client = new TcpClient();
        await client.ConnectAsync("peer", 80);
        var stream = client.GetStream();
        var sent = Enumerable.Range(0, 200).Select(number => (byte)number).ToArray();
        foreach (var number in sent)
        {
            await stream.WriteAsync(new[] { number });
            await Task.Delay(100);
        }

        var received = new byte[sent.Length];
        await stream.ReadExactlyAsync(received);
        Expect(Convert.ToHexString(sent), Convert.ToHexString(received), "the echo");
    }

    /// <summary>Waits for the end of a connection. Only a probe tells it that the peer has lost its power.</summary>
    public static async Task ProbeAsync()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 2);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        try
        {
            await socket.ConnectAsync("peer", 80);
            await socket.ReceiveAsync(new byte[1]);
        }
        catch (SocketException problem)
        {
            Console.WriteLine(problem.SocketErrorCode);
        }
    }

    public static async Task FillAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var sender = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await sender.ConnectAsync(listener.LocalEndpoint);
        using var reader = await listener.AcceptTcpClientAsync();
        var bytes = new byte[12_000_000];
        var sending = sender.SendAsync(bytes);
        await Task.Delay(2000);
        Expect(false, sending.IsCompleted, "the send has ended before anybody reads");
        await reader.GetStream().ReadExactlyAsync(new byte[bytes.Length]);
        Expect(bytes.Length, await sending, "sent bytes");

        sender.SendTimeout = 3000;
        var time = Stopwatch.StartNew();
        while (sender.Send(bytes, SocketFlags.None, out var error) > 0 && error == SocketError.Success)
        {
        }

        Expect(3.0, Math.Round(time.Elapsed.TotalSeconds), "seconds until the time-out");
    }
}
