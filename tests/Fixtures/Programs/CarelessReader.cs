using System.Net;
using System.Net.Sockets;

namespace RaftKv.Programs;

/// <summary>Waits for a byte, and does not notice that the peer has closed the connection.</summary>
internal static class CarelessReader
{
    public static async Task RunAsync()
    {
        using var listener = new TcpListener(IPAddress.Any, 5000);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, 5000);
        (await listener.AcceptTcpClientAsync()).Dispose();
        while (await client.GetStream().ReadAsync(new byte[1]) < 1)
            await Task.Delay(1);
    }
}
