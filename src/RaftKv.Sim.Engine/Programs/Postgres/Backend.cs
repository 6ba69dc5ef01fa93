using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>A real connection to the private PostgreSQL server, and the process that serves it.</summary>
/// <remarks>It calls the C library, because .NET's sockets have static fields that simulated programs share.</remarks>
internal sealed unsafe class Backend : IDisposable
{
    private const short Readable = 1;
    private const short Writable = 4;
    private const int DoNotWait = 0x40;
    private const int NoSignal = 0x4000;

    private readonly int _socket;
    private readonly List<byte> _received = [];
    private List<byte[]> _answer = [];
    private ReadOnlyMemory<byte> _unsent;
    private bool _isStep;
    private bool _isAnswered;

    /// <param name="path">The server's Unix socket.</param>
    public Backend(string path)
    {
        const int Unix = 1, Stream = 1;
        byte[] address = [Unix, 0, .. Encoding.UTF8.GetBytes(path), 0];
        _socket = Fence.Outside(() =>
        {
            var socket = Socket(Unix, Stream, 0);
            if (socket >= 0 && Connect(socket, address, address.Length) == 0)
                return socket;
            var error = Marshal.GetLastPInvokeError();
            _ = Close(socket);
            return -error;
        });
        if (_socket < 0)
            throw new IOException($"PostgreSQL does not answer at {path}: {Marshal.GetPInvokeErrorMessage(-_socket)}");
    }

    /// <summary>The signals that control a process of the server.</summary>
    public enum Signal
    {
        Cancel = 2,
        Terminate = 15,
        Continue = 18,
        Stop = 19,
    }

    /// <summary>The number of the real process; 0 until the server has accepted the connection.</summary>
    public int Pid { get; private set; }

    /// <summary>True if the process has ended, and so has released its locks.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Begins a request. <see cref="Pump"/> sends it.</summary>
    /// <param name="request">The messages.</param>
    /// <param name="isStep">True if they end with one Execute and a Flush, so that the server waits for more.</param>
    public void Send(byte[] request, bool isStep = false)
    {
        _unsent = request;
        _isStep = isStep;
        _isAnswered = false;
    }

    public void Send(Signal signal)
    {
        // While the socket is open, the process exists, so its number cannot belong to another one.
        var hangUp = new PollEntry(_socket, 0, 0);
        if (Pid > 0 && !HasEnded && Poll(&hangUp, 1, 0) <= 0)
            _ = Fence.Outside(() => Kill(Pid, (int)signal));
    }

    /// <summary>Sends and receives until the request is answered, or until nothing moves for a time.</summary>
    /// <returns>Whether the server has answered, asks for the rows of a COPY, or has ended the connection.</returns>
    public bool Pump(int milliseconds)
    {
        Span<byte> buffer = stackalloc byte[8192];
        while (true)
        {
            TakeMessages();
            if (HasEnded || (_isAnswered && _unsent.IsEmpty))
                return true;
            var poll = new PollEntry(_socket, _unsent.IsEmpty ? Readable : (short)(Readable | Writable), 0);
            if (Poll(&poll, 1, milliseconds) <= 0)
                return false;
            if ((poll.Happened & ~Writable) != 0)
            {
                var count = (int)Receive(_socket, ref buffer[0], buffer.Length, 0);
                _received.AddRange(buffer[..Math.Max(count, 0)]);
                HasEnded = count <= 0;
            }
            else
            {
                var count = (int)Transmit(_socket, in _unsent.Span[0], _unsent.Length, DoNotWait | NoSignal);
                _unsent = _unsent[Math.Max(count, 0)..];
            }
        }
    }

    /// <summary>Returns the messages that have arrived since the last call.</summary>
    public List<byte[]> TakeAnswer()
    {
        var answer = _answer;
        _answer = [];
        return answer;
    }

    /// <summary>Ends the process, and waits for that. Its transaction rolls back.</summary>
    public void Dispose()
    {
        Send(Signal.Terminate);
        Send(Signal.Continue);
        // The server leaves the socket open until the process has ended.
        for (var seconds = 0; Pid > 0 && !HasEnded && seconds < 60; seconds += Pump(1000) ? 0 : 1)
            Send([]);
        HasEnded = true;
        _ = Close(_socket);
    }

    private void TakeMessages()
    {
        var rest = CollectionsMarshal.AsSpan(_received);
        while (!_isAnswered && rest.Length >= Wire.Header && Wire.NumberAt(rest, 1) < rest.Length)
        {
            var message = rest[..(1 + Wire.NumberAt(rest, 1))].ToArray();
            rest = rest[message.Length..];
            _answer.Add(message);
            if (message[0] == 'K')
                Pid = Wire.NumberAt(message, Wire.Header);
            // A statement is complete, has failed, is empty or is suspended.
            var endsStep = (char)message[0] is 'C' or 'E' or 'I' or 's';
            _isAnswered = (char)message[0] is 'Z' or 'G' || (_isStep && endsStep);
        }

        _received.RemoveRange(0, _received.Count - rest.Length);
    }

    [DllImport("libc", EntryPoint = "socket", SetLastError = true)]
    private static extern int Socket(int family, int type, int protocol);

    [DllImport("libc", EntryPoint = "connect", SetLastError = true)]
    private static extern int Connect(int socket, byte[] address, int length);

    [DllImport("libc", EntryPoint = "poll")]
    private static extern int Poll(PollEntry* entries, nuint count, int milliseconds);

    [DllImport("libc", EntryPoint = "recv")]
    private static extern nint Receive(int socket, ref byte buffer, nint length, int flags);

    [DllImport("libc", EntryPoint = "send")]
    private static extern nint Transmit(int socket, in byte buffer, nint length, int flags);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int descriptor);

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Kill(int process, int signal);

    private readonly record struct PollEntry(int Descriptor, short Wanted, short Happened);
}
