using System.Net;
using System.Net.Sockets;
using RaftKv.Hosting.Threading;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// Connects a socket without the runtime's asynchronous connect, after which the runtime's own thread would wake for
/// every message of the connection.
/// </summary>
internal sealed class PolledDial : IPolledSocket
{
    private readonly TaskCompletionSource _done = new();

    private PolledDial()
    {
    }

    /// <exception cref="SocketException">The connection was refused or failed.</exception>
    /// <exception cref="OperationCanceledException">The attempt was cancelled.</exception>
    public static async Task ConnectAsync(
        SocketPoller poller, Socket socket, EndPoint endPoint, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        socket.Blocking = false;
        try
        {
            socket.Connect(endPoint);
            return;
        }
        catch (SocketException pending) when (pending.SocketErrorCode is SocketError.WouldBlock)
        {
        }

        var dial = new PolledDial();
        var number = poller.Register(dial);
        var handle = FileHandles.Of(socket);
        poller.Watch(number, handle, SocketInterest.None, SocketInterest.Write);
        try
        {
            await using (cancellationToken.UnsafeRegister(_ => dial._done.TrySetCanceled(), null))
                await dial._done.Task;
        }
        finally
        {
            poller.Watch(number, handle, SocketInterest.Write, SocketInterest.None);
            poller.Forget(number);
        }

        var error = (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        if (error != SocketError.Success)
            throw new SocketException((int)error);
    }

    /// <inheritdoc/>
    public void Ready(bool isReadable, bool isWritable) => _done.TrySetResult();
}
