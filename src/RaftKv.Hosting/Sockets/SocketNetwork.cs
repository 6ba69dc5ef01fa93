using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Threading;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// TCP connections whose callbacks all run on one loop. Use and dispose it on that loop, or after the loop has stopped.
/// </summary>
/// <param name="loop">The loop.</param>
/// <param name="logger">Where it logs.</param>
/// <param name="maxUnsentBytes">
/// The most bytes that may wait to be sent on one connection. Beyond it, Send returns false.
/// </param>
/// <param name="highestHandle">
/// The highest handle number of a connection; by default, what the system allows.
/// </param>
/// <param name="credentials">The certificates for TLS; <see langword="null"/>: nothing is encrypted.</param>
internal sealed partial class SocketNetwork(
    LoopThread loop,
    ILogger logger,
    int maxUnsentBytes = 64 * 1024 * 1024,
    int? highestHandle = null,
    TlsCredentials? credentials = null)
    : INetwork, IDisposable
{
    /// <summary>How many connections may wait to be accepted.</summary>
    private const int Backlog = 128;

    /// <summary>The log names the steps of a connection that takes this long to open.</summary>
    private static readonly TimeSpan _slowDial = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _betweenWarnings = TimeSpan.FromSeconds(10);

    private readonly HashSet<IDisposable> _open = [];
    private readonly CancellationTokenSource _disposed = new();
    private readonly HandshakesInProgress _handshakes = new(loop.Timers);
    private readonly ThrottledWarnings _slowDials = new(logger, loop.Timers, "It takes long to connect to");
    private long? _lastWarningAt;
    private TrustMonitor? _trust;
    private long _suppressedWarnings;
    private long? _ranOutOfHandlesAt;

    /// <summary>Why connections were refused in the last seconds; <see langword="null"/> if none was.</summary>
    internal string? Refusal => _ranOutOfHandlesAt is { } at && loop.Timers.GetElapsedTime(at) < _betweenWarnings
        ? $"the node refuses connections: {FileHandles.NearlyAllInUse}; raise the limit (`ulimit -n`)"
        : null;

    /// <summary>
    /// A connection closes when its peer has acknowledged nothing for this long, or has not finished its handshake.
    /// </summary>
    internal TimeSpan PeerTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Finds the addresses of servers.</summary>
    internal NameResolver Names { get; set; } = new(loop.Timers, Dns.GetHostAddressesAsync);

    /// <summary>The certificates for TLS; <see langword="null"/>: nothing is encrypted.</summary>
    internal TlsCredentials? Credentials => credentials;

    /// <summary>The connections that are open now.</summary>
    internal SocketConnection[] Connections => [.. _open.OfType<SocketConnection>()];

    /// <summary>Says why an address must not be bound; <see langword="null"/> if it may.</summary>
    internal Func<IPEndPoint, string?> WhyNotListen { get; init; } =
        static address => IPAddress.IsLoopback(address.Address) ? null : $"nothing allows a port at {address}";

    /// <summary>Holds decrypted bytes until they are delivered, for one connection after the other.</summary>
    internal byte[] Decrypted { get; } = credentials is null ? [] : new byte[64 * 1024];

    /// <inheritdoc/>
    public IDisposable Listen(string address, Action<IConnection> accept)
    {
        Socket? socket = null;
        try
        {
            var endPoint = ResolveLocal(HostPort.Parse(address));
            if (WhyNotListen(endPoint) is { } problem)
                throw new IOException(problem);
            socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (endPoint.Address.Equals(IPAddress.IPv6Any))
                socket.DualMode = true;
            socket.Bind(endPoint);
            socket.Listen(Backlog);
            var listener = new SocketListener(this, socket, accept);
            _open.Add(listener);
            listener.Start(loop.Timers);
            BoundAddress.Log(logger, address, endPoint);
            return listener;
        }
        catch (Exception exception) when (SocketFailure.Includes(exception))
        {
            socket?.Dispose();
            throw new IOException($"Cannot listen at {address}: {exception.Message}", exception);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken)
    {
        if (_disposed.IsCancellationRequested)
            return new ConnectResult(null, "the network is closed");
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _disposed.Token);
        var steps = new DialSteps(loop.Timers);
        try
        {
            var server = HostPort.Parse(address);
            steps.Begin("name look-up");
            var endPoints = await Names.ResolveAsync(server, cancellation.Token);
            steps.Begin("TCP");
            var result = await AddressRace.RunAsync(
                endPoints, (endPoint, race) => ConnectAsync(endPoint, server.Host, steps, race), loop.Timers,
                cancellation.Token);
            (result.Connection as SocketConnection)?.DialledAddress = address;
            return result;
        }
        catch (Exception exception) when (IsFailureToConnect(exception))
        {
            return FailureOf(exception);
        }
        finally
        {
            if (steps.Elapsed >= _slowDial && !_disposed.IsCancellationRequested)
                _slowDials.Add(address, $"{steps}");
        }
    }

    /// <summary>Closes every connection and listener.</summary>
    public void Dispose()
    {
        if (_disposed.IsCancellationRequested)
            return;
        _disposed.Cancel();
        _trust?.Dispose();
        foreach (var open in _open.ToArray())
            open.Dispose();
        _disposed.Dispose();
    }

    /// <summary>Raises <see cref="PeerTimeout"/> for the connections that open from now on, to at most a day.</summary>
    internal void AllowSilence(TimeSpan silence) =>
        PeerTimeout = new TimeSpan(Math.Clamp(silence.Ticks, PeerTimeout.Ticks, TimeSpan.TicksPerDay));

    /// <summary>Whether enough handles are left to accept this connection.</summary>
    internal bool HasRoomFor(Socket accepted)
    {
        var hasRoom = FileHandles.Of(accepted) <= (highestHandle ?? FileHandles.HighestForConnections);
        if (!hasRoom)
            _ranOutOfHandlesAt = loop.Timers.GetTimestamp();
        return hasRoom;
    }

    /// <summary>Encrypts an accepted connection, if this network does that.</summary>
    /// <returns>Whether it can be used. If not, it is closed, and the reason has been logged.</returns>
    internal async ValueTask<bool> SecureAsync(SocketConnection accepted, string address)
    {
        if (credentials is null)
            return true;
        if (await _handshakes.RunAsync(accepted, PeerTimeout) is not { } problem)
            return true;
        accepted.Dispose();
        // A dialler gives up when a handshake is slow, as in a process that has just started. It knows why it has left.
        if (accepted.HasPeerLeft)
            LogLeftHandshake(logger, accepted.RemoteAddress, problem);
        else
            AcceptFailed(address, $"{accepted.RemoteAddress}: {problem}");
        return false;
    }

    /// <summary>Wraps a connected socket.</summary>
    internal SocketConnection Adopt(Socket socket)
    {
        SocketTuning.ForConnection(socket, PeerTimeout);
        SocketConnection connection = loop.Sockets is { } poller
            ? new PolledConnection(loop, poller, this, socket, maxUnsentBytes)
            : new PortableConnection(loop, this, socket, maxUnsentBytes);
        _open.Add(connection);
        if (credentials is not null)
            _trust ??= new TrustMonitor(this, credentials, loop.Timers, logger);
        return connection;
    }

    internal void Forget(IDisposable closed) => _open.Remove(closed);

    /// <summary>
    /// Logs a warning, at most one in 10 seconds: while the system is out of handles, every accept fails.
    /// </summary>
    internal void AcceptFailed(string address, string reason)
    {
        if (_lastWarningAt is { } last && loop.Timers.GetElapsedTime(last) < _betweenWarnings)
        {
            _suppressedWarnings++;
            return;
        }

        _lastWarningAt = loop.Timers.GetTimestamp();
        if (_suppressedWarnings == 0)
            LogAcceptFailed(logger, address, reason);
        else
            LogAcceptFailedAgain(logger, address, reason, _suppressedWarnings);
        _suppressedWarnings = 0;
    }

    private async Task<ConnectResult> ConnectAsync(
        IPEndPoint endPoint, string host, DialSteps steps, CancellationToken cancellationToken)
    {
        Socket? socket = null;
        try
        {
            socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (FileHandles.Of(socket) > (highestHandle ?? FileHandles.HighestForDialled))
                throw new SocketException((int)SocketError.TooManyOpenSockets, FileHandles.NearlyAllInUse);
            SocketTuning.ForDial(socket, endPoint.Address);
            if (loop.Sockets is { } poller)
                await PolledDial.ConnectAsync(poller, socket, endPoint, cancellationToken);
            else
                await socket.ConnectAsync(endPoint, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
            if (credentials is not null)
                steps.Begin("TLS handshake");
            return await SecureAsync(Adopt(socket), host, cancellationToken);
        }
        catch (Exception exception) when (IsFailureToConnect(exception))
        {
            socket?.Dispose();
            return FailureOf(exception);
        }
    }

    private static bool IsFailureToConnect(Exception exception) =>
        exception is OperationCanceledException || SocketFailure.Includes(exception);

    private static ConnectResult FailureOf(Exception exception) =>
        new(null, exception is OperationCanceledException ? "cancelled" : exception.Message)
        {
            IsRefused = exception is SocketException { SocketErrorCode: SocketError.ConnectionRefused },
        };

    private static async ValueTask<ConnectResult> SecureAsync(
        SocketConnection dialled, string host, CancellationToken cancellationToken)
    {
        await using var cancellation = cancellationToken.UnsafeRegister(_ => dialled.Dispose(), null);
        if (await dialled.SecureAsync(host) is not { } problem)
            return new ConnectResult(dialled);
        dialled.Dispose();
        cancellationToken.ThrowIfCancellationRequested();
        return new ConnectResult(null, problem) { TlsFault = dialled.TlsFault };
    }

    private static IPEndPoint ResolveLocal(HostPort address) =>
        IPAddress.TryParse(address.Host, out var ip)
            ? new IPEndPoint(WildcardAddress.FitToKernel(ip), address.Port)
            : new IPEndPoint(Dns.GetHostAddresses(address.Host)[0], address.Port);

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Peer} has left during the TLS handshake: {Reason}")]
    private static partial void LogLeftHandshake(ILogger logger, string peer, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Cannot accept a connection at {Address}: {Reason}")]
    private static partial void LogAcceptFailed(ILogger logger, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Cannot accept connections at {Address}: {Reason}; {Others} more failed since the last warning")]
    private static partial void LogAcceptFailedAgain(ILogger logger, string address, string reason, long others);
}
