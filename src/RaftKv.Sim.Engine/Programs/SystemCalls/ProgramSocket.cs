using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>A TCP socket of a process, on a connection of the simulated network.</summary>
internal sealed class ProgramSocket(ProgramProcess process, bool isVersion6) : IConnectionHandler
{
    /// <summary>A program that reads the end of one connection this often has not noticed it.</summary>
    private const int MaxEofReads = 100;

    /// <summary>Linux repeats its request to connect six times, and waits twice as long each time.</summary>
    private const int ConnectAttempts = 7;

    private static readonly TimeSpan _retryWhenFull = TimeSpan.FromMilliseconds(1);

    private readonly List<Waiter> _waiters = [];
    private readonly ByteQueue _received = new();
    private readonly MissingCommands? _missingCommands = process.Host.IsRedis ? new(process.Host.Node.Name) : null;
    private SimConnection? _connection;
    private bool _isEnded;
    private bool _hasFinished;
    private bool _hasPeerFinished;
    private bool _isClosed;
    private int _eofReads;

    /// <summary>True after the peer has closed. The next send still succeeds, and the peer resets then.</summary>
    private bool _swallowsSend;

    /// <summary>True while the system's buffer has no room, so that a non-blocking socket sends nothing.</summary>
    private bool _isFull;

    public bool IsVersion6 { get; } = isVersion6;
    public bool IsBlocking { get; set; } = true;
    public bool IsListening { get; private set; }
    public Endpoint Local { get; set; }
    public Endpoint Remote { get; private set; }

    /// <summary>The error that the next call reports; see <see cref="SocketError"/>.</summary>
    public int Error { get; private set; }

    /// <summary>The connections that wait to be accepted.</summary>
    public Queue<ProgramSocket> Pending { get; } = [];

    /// <summary>Tells the runtime that the socket is ready; null: it has not asked.</summary>
    public SocketSignal? Signal { get; set; }

    /// <summary>The time after which a blocking read gives up, in ticks; -1: never.</summary>
    public long ReceiveTimeoutTicks { get; set; } = -1;

    /// <summary>The time after which a blocking send gives up, in ticks; -1: never.</summary>
    public long SendTimeoutTicks { get; set; } = -1;

    public SocketOptions Options { get; } = new();

    /// <summary>True if the peer is a database or another ready-made server.</summary>
    public bool LeadsToDatabase { get; set; }

    public bool IsConnected => _connection is not null;
    public int Available => _received.Count;
    public bool IsReadable => _received.Count > 0 || _isEnded || Pending.Count > 0 || HasFailed;
    public bool IsWritable => (IsConnected && !_isFull) || HasFailed;
    public bool HasFailed => Error is not SocketError.None and not SocketError.InProgress;

    /// <summary>The watch that wants to know about this connection; null: none does.</summary>
    private StartWatch? DatabaseWatch => LeadsToDatabase ? process.Start : null;

    /// <summary>The free bytes of the send buffer. It fills up when the peer does not read.</summary>
    private int Room => _connection is { IsOpen: true, Tcp: { } tcp }
        ? Math.Max(0, SendBufferBytes - tcp.BufferedBytes)
        : int.MaxValue;

    private int SendBufferBytes => Options.SendBufferBytes ?? process.Host.World.Network.Options.SendBufferBytes;

    public void Listen() => IsListening = true;

    public void StopListening() => IsListening = false;

    /// <summary>Lets the present <see cref="Options"/> take effect.</summary>
    public void ApplyOptions()
    {
        if (_connection?.Tcp is { } tcp)
            Options.ApplyTo(tcp);
    }

    /// <summary>Connects to another process, and waits for the result if the socket is blocking.</summary>
    public int Connect(Endpoint remote, string? address)
    {
        if (IsConnected)
            return SocketError.IsConnected;
        if (address is null)
            return SocketError.HostUnreachable;
        (Remote, Error) = (remote, SocketError.InProgress);
        DatabaseWatch?.Asked();
        // The answer arrives on the loop of this process.
        SynchronizationContext.SetSynchronizationContext(process.Loop);
        _ = ConnectAsync(address);
        SynchronizationContext.SetSynchronizationContext(null);
        if (!IsBlocking)
            return SocketError.InProgress;
        WaitUntil(() => Error != SocketError.InProgress, -1);
        return TakeError();
    }

    /// <summary>Uses a connection that a listening socket has got.</summary>
    public void Adopt(IConnection connection, Endpoint local, Endpoint remote)
    {
        (Local, Remote, _connection) = (local, remote, (SimConnection)connection);
        ApplyOptions();
        connection.Start(this);
    }

    /// <summary>Sends bytes. The socket may take only the first of them.</summary>
    public int Send(ReadOnlySpan<byte> bytes, out int count)
    {
        process.ThrowIfEnded();
        count = 0;
        if (HasFailed)
            return TakeError();
        if (_connection is null)
            return SocketError.NotConnected;
        if (_swallowsSend)
        {
            _swallowsSend = false;
            count = bytes.Length;
            return SocketError.None;
        }

        if (_hasFinished)
            return SocketError.BrokenPipe;
        if (_isFull && !IsBlocking)
            return SocketError.TryAgain;
        if (Room == 0 && !WaitForRoom())
            return SocketError.TryAgain;
        var taken = Math.Min(Room, IsBlocking ? bytes.Length : process.Host.BytesTaken(bytes.Length));
        while (!_connection.Send(bytes[..taken]))
        {
            if (HasFailed)
                return TakeError();
            if (!_connection.IsOpen)
                return SocketError.BrokenPipe;
            if (!IsBlocking)
            {
                Fill();
                return SocketError.TryAgain;
            }

            process.Sleep(_retryWhenFull.Ticks);
        }

        RunValues.Record(process, "sends", bytes[..taken]);
        _missingCommands?.Answered(bytes);
        DatabaseWatch?.Asked();
        if (_connection.Tcp is { IsAccepted: true })
            process.Start.Served();
        if (taken < bytes.Length)
            Fill();
        count = taken;
        return SocketError.None;
    }

    public int Receive(Span<byte> destination, bool isPeek, out int count)
    {
        process.ThrowIfEnded();
        count = 0;
        if (IsBlocking && !IsReadable && !WaitUntil(() => IsReadable, ReceiveTimeoutTicks))
            return SocketError.TryAgain;
        if (_received.Count > 0)
        {
            count = _received.Read(destination, isPeek);
            _connection!.Tcp?.UnreadBytes = _received.Count;
            DatabaseWatch?.Answered();
            _missingCommands?.Asked(destination[..count]);
            return SocketError.None;
        }

        if (HasFailed)
            return TakeError();
        if (_connection is null)
            return SocketError.NotConnected;
        if (!_isEnded)
            return SocketError.TryAgain;
        DatabaseWatch?.Failed();
        if (++_eofReads == MaxEofReads)
            process.Scheduler.Fail(process.Loop, new InvariantViolationException("programs notice closed connections",
                $"this code has read the end of one connection {MaxEofReads} times:\n{ProcessCalls.Callers()}"));
        return SocketError.None;
    }

    /// <summary>Says that nothing more will be sent. The peer can still send.</summary>
    public void FinishSending()
    {
        _swallowsSend = false;
        if (_connection is null || _hasFinished)
            return;
        _hasFinished = true;
        _connection.FinishSending();
    }

    public void StopReceiving()
    {
        _isEnded = true;
        Changed(SocketSignal.Read | SocketSignal.ReadClose);
    }

    /// <summary>Resets the connection, or gives up the attempt to connect. Blocked calls return.</summary>
    public void Abort()
    {
        _isClosed = true;
        _connection?.Tcp?.AbortsOnClose = true;
        _connection?.Dispose();
        End(CloseCause.Reset);
    }

    public void Close()
    {
        Signal = null;
        _isClosed = true;
        DatabaseWatch?.Closed();
        if (_connection is { } connection)
        {
            // The system resets a connection whose data nobody has read.
            if (_received.Count > 0 && connection.Tcp is null)
                connection.Refuse();
            connection.Dispose();
        }

        foreach (var pending in Pending)
        {
            pending._connection!.Tcp?.AbortsOnClose = true;
            pending.Close();
        }

        Wake();
    }

    public int TakeError()
    {
        var error = Error;
        if (HasFailed)
            Error = SocketError.None;
        return error;
    }

    /// <summary>Blocks the current thread until a condition is true.</summary>
    /// <returns>False after the time-out.</returns>
    public bool WaitUntil(Func<bool> isDone, long timeoutTicks)
    {
        var deadline = timeoutTicks < 0 ? long.MaxValue : process.NowTicks + timeoutTicks;
        while (!isDone())
        {
            if (process.NowTicks >= deadline)
                return false;
            var waiter = new Waiter(process);
            _waiters.Add(waiter);
            waiter.Wait(timeoutTicks < 0 ? -1 : deadline - process.NowTicks);
            _waiters.Remove(waiter);
        }

        return true;
    }

    public void AddPending(ProgramSocket accepted)
    {
        Pending.Enqueue(accepted);
        Changed(SocketSignal.Read);
    }

    void IConnectionHandler.Received(ReadOnlySpan<byte> bytes)
    {
        // After a shutdown in both directions, Linux answers data with a reset.
        if (!bytes.IsEmpty && _isEnded && _hasFinished && _connection!.Tcp is not null)
        {
            Abort();
            return;
        }

        _hasPeerFinished |= bytes.IsEmpty;
        _isEnded |= bytes.IsEmpty;
        _received.Add(bytes);
        _connection!.Tcp?.UnreadBytes = _received.Count;
        Changed(bytes.IsEmpty ? SocketSignal.Read | SocketSignal.ReadClose : SocketSignal.Read);
    }

    void IConnectionHandler.Closed(string reason) => End(_connection!.Cause!.Value);

    private void End(CloseCause cause)
    {
        _swallowsSend = !_hasFinished && cause == CloseCause.ClosedByPeer;
        _isEnded = _hasFinished = true;
        if (cause == CloseCause.TimedOut)
            Error = SocketError.TimedOut;
        else if (cause != CloseCause.ClosedByPeer && !_hasPeerFinished)
            Error = SocketError.ConnectionReset;
        if (HasFailed)
            DatabaseWatch?.Failed();
        Changed(SocketSignal.Read | SocketSignal.Write | SocketSignal.ReadClose | SocketSignal.Close);
    }

    private async Task ConnectAsync(string address)
    {
        var result = await ConnectPatientlyAsync(address);
        if (_isClosed)
        {
            result.Connection?.Dispose();
            return;
        }

        if (result.Connection is not { } connection)
        {
            DatabaseWatch?.Failed();
            Error = result.IsRefused ? SocketError.ConnectionRefused : SocketError.TimedOut;
            Changed(SocketSignal.Write | SocketSignal.Close | SocketSignal.Error);
            return;
        }

        (_connection, Error) = ((SimConnection)connection, SocketError.None);
        ApplyOptions();
        connection.Start(this);
        Changed(SocketSignal.Write);
    }

    private async ValueTask<ConnectResult> ConnectPatientlyAsync(string address)
    {
        for (var number = 1; ; number++)
        {
            var attempt = new ConnectAttempt(process.Host.World.Network, (SimNetwork)process.Network, address)
            {
                Timeout = TimeSpan.FromSeconds(1 << (number - 1)),
                ClientPort = Local.Port,
            };
            var result = await attempt.StartAsync(CancellationToken.None);
            if (result.Connection is not null || result.IsRefused || _isClosed || number == ConnectAttempts)
                return result;
        }
    }

    /// <returns>False if the socket does not block, or after the time-out.</returns>
    private bool WaitForRoom()
    {
        if (!_isFull)
            Fill();
        return IsBlocking && WaitUntil(() => Room > 0, SendTimeoutTicks);
    }

    private void Fill()
    {
        _isFull = true;
        process.Host.World.After(_retryWhenFull, () =>
        {
            if (Room == 0)
            {
                Fill();
                return;
            }

            _isFull = false;
            Changed(SocketSignal.Write);
        });
    }

    private void Changed(int events)
    {
        Wake();
        Signal?.Raise(events);
    }

    private void Wake()
    {
        foreach (var waiter in _waiters)
            waiter.Wake();
        process.Polls.Changed();
    }
}
