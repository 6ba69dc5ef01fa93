using System.Net;
using System.Net.Sockets;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.SystemTests.Node;

/// <summary>A real socket that can break the protocol in any way.</summary>
internal sealed class Stranger : IDisposable
{
    private readonly Socket _socket;

    private Stranger(Socket socket) => _socket = socket;

    /// <summary>Connects, and by default sends a hello.</summary>
    public static async Task<Stranger> ConnectAsync(
        string address, string cluster = "c", int node = 0, string listens = "", bool greets = true)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(address));
        var stranger = new Stranger(socket);
        if (greets)
            stranger.Send(new RpcIdentity(cluster, new NodeId(node), listens).Introduce(default)
                .Write(new FrameWriter()).ToArray());
        return stranger;
    }

    /// <summary>Sends bytes. If the connection is closed, they are lost.</summary>
    public void Send(ReadOnlySpan<byte> bytes) => _socket.Send(bytes, SocketFlags.None, out _);

    /// <summary>Sends a read of a key, and does not read the answer.</summary>
    public void Get(int number, string key = "key") =>
        Send(Request(number, new KvCommand(KvRequest.Get(key), default, new(1), new(1))));

    /// <summary>Waits until the server closes the connection, and reads what it sends before.</summary>
    public async Task<long> ReadToEndAsync()
    {
        var buffer = new byte[64 * 1024];
        var total = 0L;
        try
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
            while (await _socket.ReceiveAsync(buffer, patience.Token) is > 0 and var count)
                total += count;
        }
        catch (SocketException)
        {
            // A reset also ends the connection.
        }

        return total;
    }

    public void Dispose() => _socket.Dispose();

    private static byte[] Request(int number, KvCommand command) =>
        CommandCodec.TryWrite(new FrameWriter(), (ulong)number, command, out var frame, out var problem)
            ? frame.ToArray()
            : throw new InvalidOperationException(problem);
}
