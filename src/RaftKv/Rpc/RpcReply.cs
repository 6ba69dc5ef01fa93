using RaftKv.KeyValue;
using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>Sends the response to one request. Drops it if the connection has closed.</summary>
internal sealed class RpcReply : IClientFlow
{
    /// <summary>The memory of a waiting request beside its bytes: the command, and the methods that wait.</summary>
    public const int ObjectsBytes = 2048;

    private readonly ulong _correlation;
    private readonly int _memoryBytes;
    private RpcServerConnection? _connection;
    private TaskCompletionSource? _pollEnded;
    private bool _isLongPoll;
    private bool _isQueued;
    private bool _isHeld;

    internal RpcReply(RpcServerConnection connection, ulong correlation, int requestBytes) =>
        (_connection, _correlation, _memoryBytes) = (connection, correlation, ObjectsBytes + requestBytes);

    /// <summary>The client, for logs. Read it before the response is sent.</summary>
    public string Client => _connection?.PeerText ?? "";

    /// <summary>Whether the client may be another member.</summary>
    public bool IsToMember => _connection is not { MayBeServer: false };

    /// <summary>Whether the client has introduced itself as the etcd API of a member.</summary>
    public bool IsToEtcdApi => _connection is { IsEtcdApi: true };

    /// <inheritdoc cref="RpcServerConnection.IsUnproven"/>
    public bool IsUnproven => _connection is { IsUnproven: true };

    /// <inheritdoc cref="RpcServerConnection.Login"/>
    public LoginCheck? Login => _connection?.Login;

    /// <summary>Whether the client has logged in as root at a server that cannot learn the present users.</summary>
    public bool IsLastKnownRoot { get; set; }

    /// <summary>The name of the client's login or certificate; <see langword="null"/> if it has none.</summary>
    public string? ClientName => _connection?.PeerName;

    /// <summary>
    /// The answer to a client whose name is not allowed; <see langword="null"/> if it is. Its connection stays, because
    /// it may be a member that this node does not know yet, or one that asks whether it was removed.
    /// </summary>
    public KvReply? RefusalOfName => _connection is { HasAllowedClientName: false, MayBeServer: false }
        ? new KvReply(
            IsToEtcdApi ? KvStatus.Busy : KvStatus.Rejected,
            "permission denied: the certificate's name is not among the allowed names of clients")
        : null;

    /// <summary>Whether the request changes nothing. Then a response that is too large leaves no doubt.</summary>
    public bool IsRead { get; set; }

    /// <summary>Says whether the request is worth waiting for. Without it, the client's attempt times out.</summary>
    public Func<RequestState>? Progress { get; set; }

    /// <summary>The state of this request in the next report.</summary>
    public RequestState State => _isHeld ? RequestState.Advancing
        : _isLongPoll || Progress is null ? RequestState.Stalled
        : Progress();

    /// <summary>Whether the client has said that the caller has gone. It does so for queries and writes.</summary>
    public bool IsCancelled { get; private set; }

    /// <inheritdoc/>
    public bool IsUnwanted => _connection is not { IsClosed: false };

    /// <inheritdoc/>
    public object? Connection => _connection;

    /// <inheritdoc/>
    public Task? Congestion() => _connection is { IsCongested: true } connection && !_isQueued
        ? connection.CountWhileAsync(connection.ReplyQueue.DrainAsync(), _memoryBytes)
        : null;

    /// <summary>Waits for the check of the <see cref="Login"/>, and counts the request's memory meanwhile.</summary>
    /// <param name="hash">The stored hash of the password.</param>
    /// <param name="check">Compares the password with it. The token ends with the connection.</param>
    public async ValueTask<bool> CheckLoginAsync(object? hash, Func<CancellationToken, Task<bool>> check)
    {
        if (_connection is not { IsClosed: false, Login: { } login } connection)
            return false;
        var matches = login.MatchesAsync(hash, CheckAsync);
        if (!matches.IsCompleted)
            await connection.CountWhileAsync(matches, _memoryBytes);
        return await matches;

        async Task<bool> CheckAsync()
        {
            try
            {
                return await check(connection.Closing);
            }
            catch (OperationCanceledException)
            {
                return false;
            }
        }
    }

    /// <summary>Enters the <see cref="ReplyQueue"/>, if it is not in it yet. Sending the response leaves it.</summary>
    /// <returns>The wait for the front of the queue; <see langword="null"/> if the request is there.</returns>
    public Task? EnterReplyQueue()
    {
        if (_isQueued || _connection is not { IsClosed: false } connection)
            return null;
        _isQueued = true;
        var front = connection.ReplyQueue.EnterAsync();
        return front.IsCompleted ? null : connection.CountWhileAsync(front, _memoryBytes);
    }

    /// <summary>
    /// Says that this request waits as long as its client likes. So it must not keep other clients from getting its
    /// connection's slot. Call this at most once.
    /// </summary>
    /// <returns>A token that is cancelled when the connection closes.</returns>
    public CancellationToken BeginLongPoll()
    {
        if (IsUnwanted)
            return new CancellationToken(canceled: true);
        _isLongPoll = true;
        _connection!.LongPolls++;
        var closing = _connection.Closing;
        // The limit on requests in flight bounds the memory of short polls only.
        if (_memoryBytes > ObjectsBytes + _connection.Sizes.UncountedPollBytes)
        {
            _pollEnded = new TaskCompletionSource();
            _ = _connection.CountWhileAsync(_pollEnded.Task, _memoryBytes);
        }

        return closing;
    }

    /// <summary>Keeps the client waiting, however long the work takes.</summary>
    /// <returns><see langword="false"/> if the client gets no reports, or has too many requests here.</returns>
    public bool TryHold() => _isHeld = _connection is { CanHoldRequests: true };

    /// <summary>Sets <see cref="IsCancelled"/>. The request still needs a response.</summary>
    public void Cancel() => IsCancelled = true;

    /// <summary>Notes that the client reads a snapshot. Returns whether that is new for its connection.</summary>
    public bool BeginsToReadSnapshot()
    {
        var isNew = _connection is { HasReadSnapshot: false };
        _connection?.HasReadSnapshot = true;
        return isNew;
    }

    /// <summary>Sends the response. A second call does nothing.</summary>
    public void Send(KvReply reply)
    {
        if (Take() is not { } connection)
            return;
        var frames = connection.Frames;
        try
        {
            connection.Answer(ReplyCodec.Write(frames, _correlation, reply));
        }
        catch (FrameTooLargeException tooLarge)
        {
            connection.Answer(ReplyCodec.Write(frames, _correlation, TooLarge(tooLarge.Message)));
        }
    }

    /// <summary>The answer instead of a result that fits into no message. A write may have been applied.</summary>
    public KvReply TooLarge(string reason) =>
        new(IsRead ? KvStatus.Rejected : KvStatus.Unknown, $"the result exceeds MaxBodyBytes: {reason}");

    /// <summary>Sends any bytes as the response. If they are too many, it closes the connection.</summary>
    public void Send(ReadOnlyMemory<byte> body)
    {
        if (Take() is not { } connection)
            return;
        if (body.Length > connection.Frames.MaxBodyBytes)
        {
            connection.Close($"a response has {body.Length} bytes, more than MaxBodyBytes");
            return;
        }

        body.Span.CopyTo(connection.Frames.Begin(body.Length));
        connection.Answer(connection.Frames.Seal(FrameKind.Response, _correlation));
    }

    /// <summary>Says that the request was not processed. The client may try another server.</summary>
    public void Reject(string reason, bool isTemporary = false) => Reject(new RequestRejection(reason, isTemporary));

    /// <inheritdoc cref="Reject(string, bool)"/>
    public void Reject(RequestRejection rejection)
    {
        if (Take() is { } connection)
            connection.Answer(ReplyCodec.WriteRejection(connection.Frames, _correlation, rejection));
    }

    private RpcServerConnection? Take()
    {
        _pollEnded?.TrySetResult();
        var connection = _connection;
        _connection = null;
        if (_isLongPoll && connection is not null)
            connection.LongPolls--;
        if (_isQueued)
            connection?.ReplyQueue.Leave();
        return connection is { IsClosed: false } ? connection : null;
    }
}
