using System.Net.Sockets;
using RaftKv.Hosting.Threading;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// A connection that works on every system: the runtime's threads read and write the socket and post to the loop. At
/// most one receive and one send are in progress.
/// </summary>
internal sealed class PortableConnection : SocketConnection
{
    /// <summary>The receive buffer of a new connection. It is small because most connections are idle.</summary>
    private const int SmallBufferBytes = 4 * 1024;

    /// <summary>The receive buffer of a connection that has filled the small one.</summary>
    private const int LargeBufferBytes = 64 * 1024;

    private readonly LoopThread _loop;
    private readonly SocketAsyncEventArgs _receive = new(true);
    private readonly SocketAsyncEventArgs _send = new(true);
    private readonly SendOrPostCallback _onReceived;
    private readonly SendOrPostCallback _onSent;
    private bool _isReceiving;

    public PortableConnection(LoopThread loop, SocketNetwork network, Socket socket, int maxUnsentBytes)
        : base(loop, network, socket, maxUnsentBytes)
    {
        _loop = loop;
        _onReceived = _ => OnReceived();
        _onSent = _ => OnSent();
        _receive.SetBuffer(new byte[SmallBufferBytes]);
        _receive.Completed += (_, _) => _loop.Post(_onReceived, null);
        _send.Completed += (_, _) => _loop.Post(_onSent, null);
    }

    protected override void ContinueReceiving()
    {
        if (_isReceiving || !WantsInput)
            return;
        _isReceiving = true;
        if (!Socket.ReceiveAsync(_receive))
            _loop.Post(_onReceived, null);
    }

    protected override void Flush()
    {
        while (!IsClosed && TryTake(out var bytes))
        {
            _send.SetBuffer(bytes);
            IsSending = Socket.SendAsync(_send);
            if (IsSending || !HasSent())
                return;
        }
    }

    protected override void Release()
    {
        // If a receive is in progress, the runtime resets the connection, and unsent bytes are lost. After Shutdown it
        // closes the connection in the normal way.
        if (_isReceiving)
            ShutDown();
        base.Release();
        _receive.Dispose();
        _send.Dispose();
    }

    private void ShutDown()
    {
        try
        {
            Socket.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            // The peer has closed the connection.
        }
    }

    private void OnReceived()
    {
        _isReceiving = false;
        if (IsClosed)
            return;
        var received = _receive.BytesTransferred;
        if (_receive.SocketError != SocketError.Success)
        {
            Close(_receive.SocketError);
        }
        else if (received == 0)
        {
            CloseAfterPeer();
        }
        else
        {
            Receive(_receive.MemoryBuffer[..received]);
            if (IsClosed)
                return;
            if (received == SmallBufferBytes && _receive.Count == SmallBufferBytes)
                _receive.SetBuffer(new byte[LargeBufferBytes]);
            ContinueReceiving();
        }
    }

    private void OnSent()
    {
        IsSending = false;
        if (!IsClosed && HasSent())
            Flush();
    }

    private bool HasSent()
    {
        if (_send.SocketError != SocketError.Success)
        {
            Close(_send.SocketError);
            return false;
        }

        Sent(_send.BytesTransferred);
        return true;
    }
}
