using System.Net.Sockets;
using RaftKv.Hosting.Threading;

namespace RaftKv.Hosting.Sockets;

/// <summary>A connection whose loop reads and writes the socket itself.</summary>
internal sealed class PolledConnection : SocketConnection, IPolledSocket
{
    private readonly SocketPoller _poller;
    private readonly int _number;
    private readonly int _handle;
    private SocketInterest _watched;

    public PolledConnection(
        LoopThread loop, SocketPoller poller, SocketNetwork network, Socket socket, int maxUnsentBytes)
        : base(loop, network, socket, maxUnsentBytes)
    {
        socket.Blocking = false;
        _poller = poller;
        _handle = FileHandles.Of(socket);
        _number = poller.Register(this);
    }

    /// <inheritdoc/>
    public void Ready(bool isReadable, bool isWritable)
    {
        if (isWritable && IsSending)
        {
            IsSending = false;
            Flush();
        }

        // Read once only, so that one busy peer does not hold up the others.
        if (isReadable && WantsInput)
            Receive();
    }

    protected override void ContinueReceiving() => Watch();

    protected override void Flush()
    {
        while (!IsClosed && TryTake(out var bytes))
        {
            var sent = Socket.Send(bytes.Span, SocketFlags.None, out var error);
            if (error == SocketError.Success)
            {
                Sent(sent);
            }
            else if (error == SocketError.WouldBlock)
            {
                IsSending = true;
                break;
            }
            else
            {
                Close(error);
                return;
            }
        }

        Watch();
    }

    protected override void Release()
    {
        _poller.Forget(_number);
        base.Release();
    }

    private void Receive()
    {
        var buffer = _poller.ReceiveBuffer;
        var received = Socket.Receive(buffer, SocketFlags.None, out var error);
        if (error == SocketError.WouldBlock)
            return;
        if (error != SocketError.Success)
        {
            Close(error);
        }
        else if (received == 0)
        {
            CloseAfterPeer();
        }
        else
        {
            Receive(buffer.AsMemory(0, received));
            Watch();
        }
    }

    private void Watch()
    {
        if (IsClosed)
            return;
        var wanted = (WantsInput ? SocketInterest.Read : SocketInterest.None)
            | (IsSending ? SocketInterest.Write : SocketInterest.None);
        _poller.Watch(_number, _handle, _watched, wanted);
        _watched = wanted;
    }
}
