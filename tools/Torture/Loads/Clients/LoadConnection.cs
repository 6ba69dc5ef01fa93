using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;

namespace RaftKv.Torture.Loads;

/// <summary>
/// A connection to a member that reads only when it is told to. It never blocks, and it counts answers without decoding
/// them, so that a load spends its CPU time in the member.
/// </summary>
internal abstract class LoadConnection : IDisposable
{
    private const int SmallBufferBytes = 32 * 1024;
    private const int TcpMaxSegmentOption = 2;
    private const int EthernetSegmentBytes = 1460;

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ArrayBufferWriter<byte> _output = new();
    private int _sentBytes;
    private int _openCalls;

    /// <param name="port">The member's port on the loopback address.</param>
    /// <param name="behaviour">The behaviour of the client.</param>
    /// <param name="answers">Counts the answers.</param>
    protected LoadConnection(int port, Behaviour behaviour, Answers answers)
    {
        Answers = answers;
        _socket.NoDelay = true;
        _socket.LingerState = new LingerOption(enable: true, seconds: 0);
        if (behaviour is Behaviour.Pauses or Behaviour.ReadsSlowly)
            ShrinkBuffers();
        _socket.Connect(IPAddress.Loopback, port);
        _socket.Blocking = false;
    }

    /// <summary>Whether the handshake is over. Until then, every client reads.</summary>
    public bool IsOpen { get; protected set; }

    public bool IsClosed { get; private set; }

    protected Answers Answers { get; }

    /// <summary>Queues a call.</summary>
    public void Call(IReadOnlyList<IMessage> requests)
    {
        _openCalls++;
        Write(requests);
    }

    /// <summary>Sends as much as the socket takes.</summary>
    public void Send()
    {
        if (IsClosed || _sentBytes == _output.WrittenCount)
            return;
        // The next read notices a failure, after it has taken the member's last answers.
        _sentBytes += _socket.Send(_output.WrittenSpan[_sentBytes..], SocketFlags.None, out _);
        if (_sentBytes < _output.WrittenCount)
            return;
        _output.ResetWrittenCount();
        _sentBytes = 0;
    }

    /// <summary>Reads what has arrived, as far as the buffer goes.</summary>
    /// <returns>Whether anything had arrived.</returns>
    public bool Receive(Span<byte> buffer)
    {
        if (IsClosed)
            return false;
        var count = _socket.Receive(buffer, SocketFlags.None, out var error);
        if (error == SocketError.WouldBlock)
            return false;
        if (count > 0)
        {
            Parse(buffer[..count]);
            return true;
        }

        Answers.End(EndAtClose(), _openCalls);
        Dispose();
        return true;
    }

    /// <summary>Resets the connection.</summary>
    public void Dispose()
    {
        IsClosed = true;
        _socket.Dispose();
    }

    /// <summary>Encodes the requests of a call.</summary>
    protected abstract void Write(IReadOnlyList<IMessage> requests);

    protected abstract void Parse(ReadOnlySpan<byte> bytes);

    /// <summary>The end of the calls that are open when the member closes the connection.</summary>
    protected virtual string EndAtClose() => Answers.Cut;

    protected void Queue(ReadOnlySpan<byte> bytes) => _output.Write(bytes);

    protected void EndCall(string end)
    {
        _openCalls--;
        Answers.End(end);
    }

    /// <summary>With the loopback device's large segments, the kernel would buffer megabytes of answers.</summary>
    private void ShrinkBuffers()
    {
        _socket.ReceiveBufferSize = SmallBufferBytes;
        if (OperatingSystem.IsLinux())
        {
            var value = BitConverter.GetBytes(EthernetSegmentBytes);
            _socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpMaxSegmentOption, value);
        }
    }
}
