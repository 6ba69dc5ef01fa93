using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftKv.Etcd.Connections;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Calls;

/// <summary>Decodes the requests of one call and encodes its responses. gRPC and JSON differ below it only.</summary>
internal abstract class HttpCall : IDisposable
{
    /// <summary>The bytes of a long response that are sent at a time.</summary>
    public const int ChunkBytes = 64 * 1024;

    /// <summary>The approximate memory of a call with a short request. So a full node ends no open stream.</summary>
    public const int CallBytes = 8 * 1024;

    /// <summary>The same for a call that waits, with the state of its service and of its two sides.</summary>
    public const int WaitingCallBytes = 16 * 1024;

    /// <summary>A request is in memory as it has arrived, decoded, and encoded for the leader or the log.</summary>
    private const int CopiesOfRequest = 3;

    /// <summary>The memory of a message inside a request, decoded and converted. It may arrive as two bytes.</summary>
    private const int MessageBytes = 192;

    /// <summary>No valid request has more messages: each operation of a transaction is two.</summary>
    private const int MostMessages = 1 + (2 * KvLimits.HighestEtcdOperations);

    private readonly IFeatureCollection _features;
    private readonly PipeReader _reader;
    private readonly PipeWriter _body;
    private readonly CancellationTokenSource? _ending;
    private readonly CancellationToken _aborted;
    private bool _hasRequestEnded;
    private volatile ResponseSpool? _offeredSpool;
    private ResponseSpool? _spool;
    private TaskCompletionSource? _spoolOffer;

    /// <param name="features">The request and the response.</param>
    /// <param name="timeout">How long the client waits; <see langword="null"/>: as long as it takes.</param>
    /// <param name="aborted">Ends when the client has left.</param>
    protected HttpCall(IFeatureCollection features, TimeSpan? timeout, CancellationToken aborted)
    {
        _reader = features.GetRequiredFeature<IRequestBodyPipeFeature>().Reader;
        _body = features.GetRequiredFeature<IHttpResponseBodyFeature>().Writer;
        (_features, _aborted) = (features, aborted);
        Connection = features.Get<PortConnection>();
        Connection?.CountCall();
        if (timeout is { } deadline)
            (_ending = CancellationTokenSource.CreateLinkedTokenSource(aborted)).CancelAfter(deadline);
        Cancellation = _ending?.Token ?? aborted;
    }

    /// <summary>Ends when the client has left or its deadline has passed.</summary>
    public CancellationToken Cancellation { get; }

    /// <summary>See <see cref="EtcdOptions.MaxRequestBytes"/>.</summary>
    public required int MaxRequestBytes { get; init; }

    /// <summary>Decodes long requests; <see langword="null"/> if the caller's thread does.</summary>
    public LongDecoding? LongDecoding { get; init; }

    /// <summary>The call's part in the account of the node; <see langword="null"/>: it is never refused.</summary>
    public MemoryHold? Memory { get; set; }

    /// <summary>The connection; <see langword="null"/> for a call outside a server.</summary>
    public PortConnection? Connection { get; }

    /// <summary>Whether the client may keep its side of the call open.</summary>
    public bool IsStream { get; set; }

    /// <summary>Whether the call counts towards its connection's share.</summary>
    public bool IsAdmitted { get; set; }

    /// <summary>Whether the call counts towards its connection's calls that wait.</summary>
    public bool IsAdmittedToWait { get; set; }

    /// <summary>Whether the connection's memory covers the call, so that a short request is never refused.</summary>
    public bool IsGuaranteed { get; set; }

    /// <summary>The memory of the longest request.</summary>
    public long MostRequestMemory => (long)CopiesOfRequest * MaxRequestBytes;

    /// <summary>The number of flushes that the connection has taken.</summary>
    public int Flushes { get; private set; }

    /// <summary>Called on any thread when the call has ended, and the connection has taken its response.</summary>
    public Action? Sent { private get; set; }

    /// <summary>Counts the bytes of the messages; <see langword="null"/> if the node has no metrics.</summary>
    public Metrics.ClientTraffic? Traffic { protected get; set; }

    /// <summary>The token that the client got from <c>Authenticate</c>; <see langword="null"/>: none.</summary>
    public abstract string? Token { get; }

    /// <summary>The name in the client's certificate. As in etcd, only gRPC has one.</summary>
    public virtual string? CertificateName => null;

    /// <summary>See <see cref="Call.Peer"/>.</summary>
    public string Peer
    {
        get
        {
            var address = _features.Get<IHttpConnectionFeature>() is { RemoteIpAddress: { } ip, RemotePort: var port }
                ? $"{new IPEndPoint(ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip, port)}"
                : "an unknown address";
            return CertifiedName is { } name ? $"{name} at {address}" : address;
        }
    }

    /// <summary>Whether the call must fail when this member knows no leader.</summary>
    public abstract bool RequiresLeader { get; }

    /// <summary>The body of the response.</summary>
    protected PipeWriter Writer => IsSpooling ? _spool! : _body;

    /// <summary>Whether a <see cref="ResponseSpool"/> takes the response, and may have a part of it.</summary>
    protected bool IsSpooling => _spool is { HasEnded: false };

    /// <summary>The name in the connection's certificate, whatever the protocol.</summary>
    protected string? CertifiedName =>
        _features.Get<ITlsConnectionFeature>()?.ClientCertificate is { } shown ? CommonName.Of(shown) : null;

    /// <summary>Counts the call before its request is read.</summary>
    /// <exception cref="EtcdException">Memory is short.</exception>
    public void Reserve() => Reserve(requestBytes: 0);

    /// <summary>Waits for a request, and reads those that have arrived with it, too.</summary>
    /// <param name="parser">The parser of the requests.</param>
    /// <param name="further">Gets the requests after the first; <see langword="null"/>: only one is read.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The first request; <see langword="null"/> at their end, and after <see cref="CancelRead"/>.</returns>
    /// <exception cref="EtcdException">The first request is malformed or too large, or memory is short.</exception>
    public async ValueTask<IMessage?> ReadAsync(
        MessageParser parser, Queue<IMessage>? further, CancellationToken cancellationToken)
    {
        Reserve();
        try
        {
            while (true)
            {
                var read = await _reader.ReadAsync(cancellationToken);
                _hasRequestEnded = read.IsCompleted;
                var first = LongDecoding is { } slow && read.Buffer.Length >= LongDecoding.LeastBytes
                    ? await DecodeLongAsync(slow, read, parser, further)
                    : Decode(read, parser, further);
                if (first is not null || read.IsCompleted || read.IsCanceled)
                    return first;
            }
        }
        catch (BadHttpRequestException malformed)
        {
            throw new EtcdException(GrpcStatus.InvalidArgument, $"the request is malformed: {malformed.Message}");
        }
    }

    /// <summary>Ends the present read without an exception.</summary>
    public void CancelRead()
    {
        try
        {
            _reader.CancelPendingRead();
        }
        catch (Exception aborted) when (aborted is IOException or OperationCanceledException)
        {
            // The client has left, which ends the read, too.
        }
    }

    /// <summary>Adds a response. A large one is sent in chunks. The end of the call sends the rest.</summary>
    public abstract ValueTask WriteAsync(IMessage response, CancellationToken cancellationToken);

    /// <summary>Adds a response with a long list, and sends it in chunks, so it is never encoded as a whole.</summary>
    /// <param name="response">The response without the list. It must have another field.</param>
    /// <param name="field">The number of the list's field.</param>
    /// <param name="items">The items of the list. They may be enumerated twice.</param>
    /// <param name="cancellationToken">Ends the wait for the client.</param>
    public abstract Task WriteListAsync(
        IMessage response, int field, IEnumerable<IMessage> items, CancellationToken cancellationToken);

    /// <summary>Sends the responses so far. Completes when the client's connection has room for more.</summary>
    public async ValueTask FlushAsync(CancellationToken cancellationToken)
    {
        var flush = Writer.FlushAsync(cancellationToken);
        var mayBeSpooled = !flush.IsCompleted && _spool is null;
        var flushed = await (mayBeSpooled ? WaitForClientOrSpoolAsync(flush.AsTask()) : flush);
        if (flushed.IsCompleted)
            throw new OperationCanceledException("The client has left.");
        Flushes++;
        _spool ??= _offeredSpool;
    }

    /// <summary>Lets the response go on in a scratch file. Any thread may call this.</summary>
    /// <param name="mostBytes">The most bytes for the file.</param>
    public void BeginSpooling(long mostBytes)
    {
        if (_offeredSpool is null && Connection?.Spools is { } space)
            _offeredSpool = new ResponseSpool(_body, space, mostBytes);
        if (_offeredSpool is not null)
            Interlocked.Exchange(ref _spoolOffer, null)?.SetResult();
    }

    /// <summary>Sends what a scratch file has taken. Call this when the method has ended.</summary>
    /// <exception cref="OperationCanceledException">The client has left, or has stopped reading.</exception>
    public Task EndSpoolingAsync()
    {
        if (!IsSpooling)
            return Task.CompletedTask;
        Memory?.Resize(Memory.Bytes + (2 * ChunkBytes));
        return _spool!.EndAsync(Cancellation);
    }

    /// <summary>Like <see cref="FlushAsync"/>, but only if the unsent bytes fill a chunk.</summary>
    public ValueTask FlushChunkAsync(CancellationToken cancellationToken) =>
        Writer.UnflushedBytes >= ChunkBytes ? FlushAsync(cancellationToken) : default;

    /// <summary>Follows each response of a stream. It may leave the response for a later flush.</summary>
    public virtual ValueTask EndResponseAsync(CancellationToken cancellationToken) =>
        FlushChunkAsync(cancellationToken);

    /// <summary>Ends the call.</summary>
    /// <param name="failure">Why it failed; <see langword="null"/> if it succeeded.</param>
    public abstract ValueTask EndAsync(EtcdException? failure);

    /// <summary>Ends the call. It stays counted for as long as Kestrel keeps its stream.</summary>
    public void Dispose()
    {
        _ending?.Dispose();
        // A client must not take a response without its end for a whole one.
        if (IsSpooling)
            _features.Get<IHttpRequestLifetimeFeature>()?.Abort();
        _offeredSpool?.Dispose();
        Memory?.Resize(CallBytes + Block.Bytes);
        if (IsStream && !_hasRequestEnded && !_aborted.IsCancellationRequested && Connection is { IsHttp2: true })
            Connection.Draining.Add();
        if (Connection is null)
            Release();
        else
            Connection.ReleaseWhenSent(this, _body);
    }

    /// <summary>Releases the memory of a call that has ended.</summary>
    public void Release()
    {
        Memory?.Dispose();
        Sent?.Invoke();
    }

    /// <summary>The failure that a client sees when its call was cancelled.</summary>
    public EtcdException Cancelled() => Cancellation.IsCancellationRequested && !_aborted.IsCancellationRequested
        ? new EtcdException(GrpcStatus.DeadlineExceeded, "context deadline exceeded")
        : EtcdException.Cancelled();

    /// <summary>Decodes the first request of a buffer.</summary>
    /// <param name="parser">The parser of the request.</param>
    /// <param name="buffer">The unread bytes.</param>
    /// <param name="isComplete">Whether the client sends no more.</param>
    /// <param name="length">The bytes of the request.</param>
    /// <returns><see langword="null"/> if the buffer has no whole request.</returns>
    protected abstract IMessage? TryParse(
        MessageParser parser, ReadOnlySequence<byte> buffer, bool isComplete, out long length);

    /// <summary>Asks for the memory of a request's objects, before it is decoded.</summary>
    /// <param name="messages">The number of its messages.</param>
    /// <param name="textBytes">The memory of the text that the parser makes of it.</param>
    protected void ReserveDecoding(int messages, long textBytes = 0)
    {
        if (messages > MostMessages)
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "too many operations in txn request");
        var bytes = (MessageBytes * messages) + textBytes;
        if (bytes > CallBytes && Memory?.TryResize(Memory.Bytes + bytes) == false)
            throw Refuse();
    }

    /// <summary>Waits for a flush, or leaves it to a spool. A paused client would never end the wait.</summary>
    private async ValueTask<FlushResult> WaitForClientOrSpoolAsync(Task<FlushResult> flush)
    {
        var offer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _spoolOffer, offer);
        if (_offeredSpool is null)
            await Task.WhenAny(flush, offer.Task);
        if (flush.IsCompleted)
            return await flush;
        // The flush is not cancelled, because TLS cannot go on after half a write.
        _offeredSpool!.PendingFlush = flush;
        return default;
    }

    private void Reserve(long requestBytes)
    {
        var leastBytes = Memory?.Use == MemoryUse.Watches ? WaitingCallBytes : CallBytes;
        var bytes = Math.Max(leastBytes, CopiesOfRequest * requestBytes);
        if (IsGuaranteed && bytes == CallBytes)
            Memory?.Resize(bytes);
        else if (Memory?.TryResize(bytes) == false)
            throw Refuse();
    }

    private EtcdException Refuse()
    {
        var cause = Memory!.Use == MemoryUse.Watches ? RefusalCause.WatchMemory : RefusalCause.RequestMemory;
        Connection?.Refusals.Add(cause);
        return EtcdException.TooManyRequests();
    }

    /// <summary>A method of its own, so that a short request allocates no closure.</summary>
    private Task<IMessage?> DecodeLongAsync(
        LongDecoding decoding, ReadResult read, MessageParser parser, Queue<IMessage>? further) =>
        decoding.RunAsync(() => Decode(read, parser, further));

    private IMessage? Decode(in ReadResult read, MessageParser parser, Queue<IMessage>? further)
    {
        const int MostFurther = 255;
        var rest = read.Buffer;
        IMessage? first = null;
        try
        {
            Reserve(rest.Length);
            while ((first is null || further?.Count < MostFurther)
                && TryParse(parser, rest, read.IsCompleted, out var length) is { } request)
            {
                if (first is null)
                    first = request;
                else
                    further!.Enqueue(request);
                Traffic?.AddReceived(length);
                rest = rest.Slice(length);
            }
        }
        catch (EtcdException) when (first is not null)
        {
            // The requests before the bad one run first. The next read finds it again.
        }
        finally
        {
            // Also after a failure: the connection's next call must not find a read in progress.
            _reader.AdvanceTo(rest.Start, first is null ? rest.End : rest.Start);
        }

        return first;
    }
}
