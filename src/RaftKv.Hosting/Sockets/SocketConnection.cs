using System.Net.Sockets;
using RaftKv.Hosting.Threading;
using RaftKv.Platform;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// A TCP connection, accepted or dialled. Sends are collected until the end of the turn. The next receive starts when
/// the received bytes have been handled, so a slow loop slows its peers down (backpressure).
/// </summary>
internal abstract class SocketConnection : IConnection
{
    private readonly LoopThread _loop;
    private readonly SocketNetwork _network;
    private readonly Action _flush;
    private readonly SocketSendQueue _given;
    private readonly SocketSendQueue _ready;
    private readonly TlsSession? _tls;
    private IConnectionHandler? _handler;
    private string? _closedBy;
    private bool _willFlush;
    private bool _isEncrypting;
    private bool _awaitsFirstAnswer;

    protected SocketConnection(LoopThread loop, SocketNetwork network, Socket socket, int maxUnsentBytes)
    {
        _loop = loop;
        _network = network;
        Socket = socket;
        _given = _ready = new SocketSendQueue(maxUnsentBytes);
        if (network.Credentials is not null)
        {
            // The limit applies to what the owner gives. Little of it is encrypted ahead, see TryTake.
            _ready = new SocketSendQueue(int.MaxValue);
            _tls = new TlsSession(QueueEncrypted, () => loop.Post(_ => ContinueReceiving(), null), network.Decrypted);
        }

        RemoteAddress = socket.RemoteEndPoint?.ToString() ?? "an unknown peer";
        _flush = () =>
        {
            _willFlush = false;
            if (!IsClosed && !IsSending)
                Flush();
        };
    }

    /// <inheritdoc/>
    public string RemoteAddress { get; }

    /// <inheritdoc/>
    public bool MayBeServer => _tls is null || (_tls.Peer.IsMember && _tls.Peer.NamesMember?.Invoke() != false);

    /// <inheritdoc/>
    public bool IsVerified => _tls?.Handshake is { Certificates.Options.TrustsEverybody: false };

    /// <summary>The finished handshake of an open connection; otherwise <see langword="null"/>.</summary>
    public TlsHandshake? Handshake => IsClosed ? null : _tls?.Handshake;

    /// <summary>The address that this side has dialled; <see langword="null"/> for an accepted connection.</summary>
    public string? DialledAddress { get; set; }

    /// <inheritdoc/>
    public bool HasAllowedClientName => _tls is not { Peer.LacksClientName: true };

    /// <inheritdoc/>
    public string? PeerName => _tls?.Peer.Name;

    /// <inheritdoc/>
    public int UnsentBytes => _tls is null ? _given.Bytes : _given.Bytes + _ready.Bytes;

    /// <inheritdoc/>
    public TlsFault TlsFault => HasPeerLeft && _awaitsFirstAnswer ? TlsFault.Mismatch : _tls?.Fault ?? TlsFault.None;

    /// <summary>Whether the peer has closed or reset the connection.</summary>
    public bool HasPeerLeft { get; private set; }

    protected Socket Socket { get; }

    /// <summary>Whether the socket should be read. If not, the peer has to wait.</summary>
    protected bool WantsInput => !IsClosed && (_tls is null ? _handler is not null : _tls.WantsInput);

    protected bool IsClosed { get; private set; }

    /// <summary>Whether a part of the queue is on its way, or waits until the socket can be written.</summary>
    protected bool IsSending { get; set; }

    /// <inheritdoc/>
    public void Start(IConnectionHandler handler)
    {
        _handler = handler;
        if (IsClosed)
            return;
        _tls?.Start(handler.Received, Close);
        ContinueReceiving();
    }

    /// <summary>Encrypts the connection, if its network does that. Called before all else.</summary>
    /// <param name="host">The name of the dialled server; <see langword="null"/> on the server's side.</param>
    /// <returns>Why the connection cannot be used; <see langword="null"/> if it can.</returns>
    public async ValueTask<string?> SecureAsync(string? host)
    {
        _awaitsFirstAnswer = host is not null;
        if (_tls is null)
            return null;
        var problem = await _tls.HandshakeAsync(_network.Credentials!, host);
        return IsClosed ? _closedBy ?? problem ?? "the connection was closed" : problem;
    }

    /// <inheritdoc/>
    public bool Send(ReadOnlySpan<byte> frames)
    {
        if (IsClosed || !_given.TryAdd(frames))
            return false;
        FlushAtEndOfTurn();
        return true;
    }

    /// <summary>Sends as much of the queue as the system accepts at once, then closes the connection.</summary>
    public void Dispose()
    {
        if (IsClosed)
            return;
        while (!IsSending && TryTake(out var last))
        {
            Socket.Blocking = false;
            var sent = Socket.Send(last.Span, SocketFlags.None, out _);
            if (sent < last.Length)
                break;
            Sent(sent);
        }

        Release();
    }

    /// <summary>Reads the socket while <see cref="WantsInput"/> is true.</summary>
    protected abstract void ContinueReceiving();

    /// <summary>Handles bytes from the socket.</summary>
    protected void Receive(ReadOnlyMemory<byte> bytes)
    {
        _awaitsFirstAnswer = false;
        if (_tls is null)
            _handler!.Received(bytes.Span);
        else
            _tls.Feed(bytes);
    }

    /// <summary>
    /// Takes the next bytes to send. They stay unchanged until <see cref="Sent"/> says how many were sent.
    /// </summary>
    protected bool TryTake(out Memory<byte> bytes)
    {
        if (_ready.TryTake(out bytes))
            return true;
        if (_tls is null || !_given.TryTake(out var plain))
            return false;
        _isEncrypting = true;
        var problem = _tls.Write(plain.Span);
        _isEncrypting = false;
        if (problem is not null)
        {
            _loop.Post(_ => Fail(), null);
            return false;

            void Fail()
            {
                if (!IsClosed)
                    Close(problem);
            }
        }

        _given.Sent(plain.Length);
        return _ready.TryTake(out bytes);
    }

    /// <summary>Records that the first <paramref name="count"/> of the taken bytes were sent.</summary>
    protected void Sent(int count) => _ready.Sent(count);

    /// <summary>Sends the queue.</summary>
    protected abstract void Flush();

    /// <summary>Closes the connection because of an error, and tells the handler.</summary>
    protected void Close(SocketError error)
    {
        var reason = new SocketException((int)error).Message;
        if (error is SocketError.ConnectionReset or SocketError.Shutdown)
            CloseAfterPeer(reason);
        else
            Close(reason);
    }

    /// <summary>Closes the connection because the peer has left, and tells the handler.</summary>
    protected void CloseAfterPeer(string reason = "the peer closed the connection")
    {
        HasPeerLeft = true;
        // A server hangs up without a word if only one side uses TLS.
        Close(!_awaitsFirstAnswer
            ? reason
            : $"{reason} before any answer; the server may {(_tls is null ? "require" : "not use")} TLS");
    }

    /// <summary>Closes the connection and tells the handler.</summary>
    public void Close(string reason)
    {
        _closedBy = _tls?.Explain(reason) ?? reason;
        Release();
        _handler?.Closed(_closedBy);
    }

    /// <summary>Releases the socket and its memory.</summary>
    protected virtual void Release()
    {
        IsClosed = true;
        _network.Forget(this);
        Socket.Dispose();
        _given.Clear();
        _ready.Clear();
        _tls?.Dispose();
    }

    private void FlushAtEndOfTurn()
    {
        if (_willFlush || IsSending)
            return;
        _willFlush = true;
        _loop.AtEndOfTurn(_flush);
    }

    private void QueueEncrypted(ReadOnlySpan<byte> bytes)
    {
        if (_loop.IsCurrent)
        {
            _ready.TryAdd(bytes);
            // TryTake sends what it has encrypted itself.
            if (!_isEncrypting)
                FlushAtEndOfTurn();
            return;
        }

        // A step of the handshake, on another thread.
        var copy = bytes.ToArray();
        _loop.Post(_ => Queue(), null);

        void Queue()
        {
            if (!IsClosed)
                QueueEncrypted(copy);
        }
    }
}
