using System.Net;
using System.Net.Sockets;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Drills;

/// <summary>A TCP proxy on loopback, whose owner can hold back the bytes.</summary>
internal sealed class Relay : IDisposable
{
    private const int ChunkBytes = 16 * 1024;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly CancellationTokenSource _end = new();
    private readonly int _targetPort;
    private readonly Func<int, Gate> _gateOf;

    /// <param name="targetPort">The port behind the relay.</param>
    /// <param name="gateOf">Makes the gate of a connection from the port of its dialer.</param>
    public Relay(int targetPort, Func<int, Gate> gateOf)
    {
        _targetPort = targetPort;
        _gateOf = gateOf;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, Port));
        _listener.Listen();
        _ = AcceptAsync(_end.Token);
    }

    /// <summary>Completes when some bytes may pass. The end of a connection has none.</summary>
    public delegate Task Gate(bool isFromDialer, int bytes, CancellationToken end);

    public int Port { get; } = LoopbackPorts.First(1);

    public void Dispose()
    {
        _end.Cancel();
        _listener.Dispose();
        _end.Dispose();
    }

    private static async Task CopyAsync(Socket from, Socket to, Func<int, Task> pass, CancellationToken end)
    {
        var chunk = new byte[ChunkBytes];
        try
        {
            while (await from.ReceiveAsync(chunk, end) is > 0 and var bytes)
            {
                await pass(bytes);
                await to.SendAsync(chunk.AsMemory(0, bytes), end);
            }
        }
        catch (SocketException)
        {
            // A reset ends the connection, too.
        }

        await pass(0);
    }

    private async Task AcceptAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
            _ = ConnectAsync(await _listener.AcceptAsync(end), end);
    }

    /// <summary>Any failure closes the connection, which is all that its ends need to know.</summary>
    private async Task ConnectAsync(Socket accepted, CancellationToken end)
    {
        using var near = accepted;
        using var far = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.NoDelay = true;
        var gate = _gateOf(((IPEndPoint)near.RemoteEndPoint!).Port);
        await far.ConnectAsync(IPAddress.Loopback, _targetPort, end);
        await Task.WhenAny(
            CopyAsync(near, far, bytes => gate(isFromDialer: true, bytes, end), end),
            CopyAsync(far, near, bytes => gate(isFromDialer: false, bytes, end), end));
    }
}
