using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>
/// Keeps one outbound connection. It dials when there is something to send, and introduces itself. After a failure it
/// pauses, longer each time. The pause needs no timer: the first frame after it dials again.
/// </summary>
internal sealed class RpcDialer : IConnectionHandler, IDisposable
{
    private const int LargeFrameBytes = 16 * 1024;

    private readonly NodePlatform _platform;
    private readonly RpcIdentity _self;
    private readonly string _address;
    private readonly NodeId _expected;
    private readonly RpcOptions _options;
    private readonly IRpcDialerOwner _owner;
    private readonly ILogger _logger;
    private readonly ConnectAttempts _attempts;
    private readonly ITimer _welcomeTimer;
    private readonly GrowingTimeout _welcomeTimeout;
    private readonly Backoff _backoff;
    private IConnection? _connection;
    private FrameReader _reader = new(Hello.MaxBodyBytes);
    private byte[] _waiting = [];
    private int _waitingBytes;
    private Welcome _welcome;
    private (ulong Founding, ulong Incarnation) _demanded;
    private bool _isChecking;
    private long _dialledAt;
    private long _retryAt;
    private long _failedAt;
    private RpcResult _lastFailure;
    private string? _warnedOf;
    private bool _disposed;

    public RpcDialer(
        NodePlatform platform,
        RpcIdentity self,
        string address,
        NodeId expected,
        RpcOptions options,
        IRpcDialerOwner owner)
    {
        (_platform, _self, _address, _expected) = (platform, self, address, expected);
        (_options, _owner) = (options, owner);
        _logger = platform.Logging.CreateLogger<RpcDialer>();
        _backoff = new Backoff(options.MinBackoff, options.MaxBackoff, platform.Entropy);
        _retryAt = platform.Time.GetTimestamp();
        var timeout = Deadline.Bounded(options.ConnectTimeout);
        _attempts = new ConnectAttempts(platform, address, timeout, OnAttemptEnded)
        {
            MayBeBalanced = self.Node == NodeId.None && expected == NodeId.None,
        };
        _welcomeTimer = platform.Time.CreateIdleTimer(OnNoWelcome);
        _welcomeTimeout = new GrowingTimeout(timeout);
    }

    /// <summary>Whether the peer has welcomed this connection.</summary>
    public bool IsReady { get; private set; }

    /// <summary>How long the last connection took from the dial to the welcome; zero if there was none.</summary>
    public TimeSpan TimeToOpen { get; private set; }

    /// <summary>The protocol version of the last connection; 0 if there was none.</summary>
    public int Version { get; private set; }

    /// <summary>See <see cref="IConnection.UnsentBytes"/>.</summary>
    public int UnsentBytes => _connection?.UnsentBytes ?? 0;

    /// <summary>Whether this side has learned its cluster since the handshake, and the peer has another.</summary>
    public bool LeadsToOtherCluster => IsReady && _self.IsForeign(_welcome);

    /// <summary>Whether <see cref="Send"/> can work. False during the pause after a failure.</summary>
    public bool IsUsable =>
        !_disposed && (IsReady || _attempts.IsConnecting || _connection is not null
            || _platform.Time.GetTimestamp() >= _retryAt);

    /// <summary>Why the last connection failed. Valid while <see cref="IsUsable"/> is false.</summary>
    public RpcResult LastFailure => _lastFailure;

    /// <summary>Whether the host refused the last attempt to connect, so that nothing listens there.</summary>
    public bool IsNotListening { get; private set; }

    /// <summary>The time since the last failure.</summary>
    public TimeSpan SinceFailure => _platform.Time.GetElapsedTime(_failedAt);

    /// <summary>The server's cluster. A server names it only if the hello has not demanded one.</summary>
    private (ulong Founding, ulong Incarnation) Cluster =>
        _welcome.Founding == 0 ? _demanded : (_welcome.Founding, _welcome.Incarnation);

    /// <summary>
    /// Whether the connection leads to a process of the peer that started at another time. The times do not say which
    /// process is the later one, because its host may have a clock that is behind.
    /// </summary>
    public bool LeadsToOtherProcess(long startedAt) =>
        IsReady && _welcome.StartedAt > 0 && startedAt > 0 && _welcome.StartedAt != startedAt;

    /// <summary>Ends the pause after a failure, and dials.</summary>
    public void DialNow()
    {
        if (_disposed || _attempts.IsConnecting || _connection is not null)
            return;
        _dialledAt = _platform.Time.GetTimestamp();
        _attempts.Begin();
    }

    /// <summary>Sends a frame, or queues it until the connection is open.</summary>
    /// <returns><see langword="false"/> if the frame will certainly not be sent.</returns>
    public bool Send(ReadOnlySpan<byte> frame)
    {
        if (IsReady)
            return _connection!.Send(frame);
        if (!IsUsable || (_waitingBytes > 0 && _waitingBytes + frame.Length > _options.MaxWaitingBytes))
            return false;
        if (_waitingBytes + frame.Length > _waiting.Length)
            Array.Resize(ref _waiting, Math.Max(_waitingBytes + frame.Length, _waiting.Length * 2));
        frame.CopyTo(_waiting.AsSpan(_waitingBytes));
        _waitingBytes += frame.Length;
        DialNow();
        return true;
    }

    /// <summary>Closes the connection for a reason found by the owner.</summary>
    public void Abandon(string reason) => Fail(reason);

    /// <inheritdoc/>
    public void Received(ReadOnlySpan<byte> bytes)
    {
        var connection = _connection;
        var framesBefore = _reader.FramesRead;
        while (_reader.TryRead(ref bytes, out var frame))
        {
            if (frame.Body.Length >= LargeFrameBytes)
                _owner.ReceivedPartOfLargeFrame();
            if (!IsReady && !_isChecking)
                HandleHelloReply(frame);
            else if (frame.Kind == FrameKind.HelloReply && Hello.TryReadReply(frame.Body, out var again, out _, out _))
                Learn(again);
            else
                HandleAnswer(frame);
            if (_connection != connection)
                return;
        }
        if (_reader.BufferedBytes >= LargeFrameBytes || (IsReady && _reader.FramesRead == framesBefore))
            _owner.ReceivedPartOfLargeFrame();
        if (_reader.Error is { } error)
            Fail(error);
    }

    /// <inheritdoc/>
    public void Closed(string reason) => Fail(reason, tlsFault: _connection?.TlsFault ?? TlsFault.None);

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        Reset();
        _attempts.Dispose();
        _welcomeTimer.Dispose();
    }

    private void OnAttemptEnded(ConnectResult result)
    {
        var (connection, problem) = result;
        if (connection is null)
        {
            Fail($"unreachable: {problem}", isNotListening: result.IsRefused, tlsFault: result.TlsFault);
            return;
        }
        _connection = connection;
        _reader = new FrameReader(Hello.MaxBodyBytes);
        _welcomeTimer.FireIn(_welcomeTimeout.Current);
        connection.Start(this);
        var own = _self.WithPresentFounding();
        var self = own.Trust?.IdentityAt(_address, own) ?? own;
        var hello = self.Introduce(_expected);
        _demanded = (hello.Founding, hello.Incarnation);
        if (_connection == connection)
            connection.Send(hello.Write(new FrameWriter()));
    }

    private void OnNoWelcome()
    {
        var waited = _welcomeTimeout.Current;
        _welcomeTimeout.Grow();
        Fail($"connected, but no handshake within {waited.TotalMilliseconds} ms");
    }

    private void Learn(Welcome welcome)
    {
        _welcome = welcome;
        _self.Trust?.Learn(_address, welcome);
    }

    private void HandleAnswer(in Frame frame)
    {
        _self.Trust?.Heard(_address, _welcome);
        if (!_isChecking)
            _owner.Received(frame);
        else if (frame.Kind is FrameKind.Response or FrameKind.Rejection)
            EndCheck(frame);
    }

    private void EndCheck(in Frame answer)
    {
        _isChecking = false;
        if (_self.Check!.WhyUnfit(answer, Cluster.Founding, Cluster.Incarnation) is { } problem)
            Fail(problem);
        else
            Open();
    }

    private void HandleHelloReply(in Frame frame)
    {
        if (frame.Kind != FrameKind.HelloReply)
            Fail($"the server sent a {frame.Kind} before its handshake");
        else if (!Hello.TryReadReply(frame.Body, out var welcome, out var refusal, out var malformed))
            Fail(malformed);
        else if (refusal is not null)
            Refused(refusal);
        else if (_self.Versions.CommonWith(new(welcome.Version, welcome.Version)) is null)
            Fail($"the server chose protocol version {welcome.Version}, but this side supports {_self.Versions}");
        else
            Welcomed(welcome);
    }

    private void Refused(string reason)
    {
        var isTooOld = reason.StartsWith(RpcIdentity.NoCommonVersion, StringComparison.Ordinal);
        if (isTooOld)
            reason = $"the server is older than RaftKv {ProtocolVersions.OldestRelease}; upgrade it to that first";
        // The dialler retries several times a second and gets the same refusal. Warn once.
        if (reason != _warnedOf)
            RpcLog.RefusedBy(_logger, _address, reason);
        _warnedOf = reason;
        Fail(reason, RpcOutcome.Refused, isTooOld: isTooOld);
    }

    private void Welcomed(Welcome welcome)
    {
        Learn(welcome);
        _reader.MaxBodyBytes = _owner.MaxBodyBytes;
        if (_self.Check is not { } check || !check.IsNeededFor(Cluster.Founding, Cluster.Incarnation))
        {
            Open();
            return;
        }

        _isChecking = true;
        _welcomeTimer.FireIn(_welcomeTimeout.Current);
        _connection!.Send(check.Question);
    }

    private void Open()
    {
        IsReady = true;
        TimeToOpen = _platform.Time.GetElapsedTime(_dialledAt);
        Version = _welcome.Version;
        _backoff.Reset();
        _welcomeTimer.Stop();
        _welcomeTimeout.Reset();
        RpcLog.Connected(_logger, _address);
        var waiting = _waiting.AsSpan(0, _waitingBytes);
        (_waiting, _waitingBytes) = ([], 0);
        if (waiting.Length == 0 || _connection!.Send(waiting))
        {
            _owner.Opened();
            return;
        }

        IsReady = false;
        Fail("the waiting frames exceed the send buffer");
    }

    private void Fail(
        string reason, RpcOutcome outcome = RpcOutcome.NotSent, bool isNotListening = false,
        TlsFault tlsFault = TlsFault.None, bool isTooOld = false)
    {
        if (IsReady)
            outcome = RpcOutcome.ConnectionLost;
        Reset();
        _retryAt = Deadline.After(_platform.Time, _backoff.Next());
        _lastFailure = RpcResult.Failed(outcome, reason) with { TlsFault = tlsFault, IsServerTooOld = isTooOld };
        RpcLog.ConnectionFailed(_logger, _address, reason);
        (IsNotListening, _failedAt) = (isNotListening, _platform.Time.GetTimestamp());
        _owner.Lost(_lastFailure);
    }

    private void Reset()
    {
        IsReady = false;
        _isChecking = false;
        (_waiting, _waitingBytes) = ([], 0);
        _welcomeTimer.Stop();
        var connection = _connection;
        _connection = null;
        connection?.Dispose();
    }
}
