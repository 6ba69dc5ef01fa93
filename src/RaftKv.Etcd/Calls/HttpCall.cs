using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using Google.Protobuf;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Connections;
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
    public const int CopiesOfRequest = 3;

    private readonly IFeatureCollection _features;
    private readonly RequestReader _requests;
    private readonly CancellationTokenSource? _ending;
    private readonly CancellationToken _aborted;

    /// <param name="features">The request and the response.</param>
    /// <param name="timeout">How long the client waits; <see langword="null"/>: as long as it takes.</param>
    /// <param name="aborted">Ends when the client has left.</param>
    protected HttpCall(IFeatureCollection features, TimeSpan? timeout, CancellationToken aborted)
    {
        _requests = new RequestReader(this, features.GetRequiredFeature<IRequestBodyPipeFeature>().Reader);
        Writer = features.GetRequiredFeature<IHttpResponseBodyFeature>().Writer;
        (_features, _aborted, Deadline) = (features, aborted, timeout);
        Connection = features.Get<PortConnection>();
        Connection?.Streams?.BeginCall(features.GetRequiredFeature<IHttp2StreamIdFeature>().StreamId);
        if (timeout is { } deadline)
            (_ending = CancellationTokenSource.CreateLinkedTokenSource(aborted)).CancelAfter(deadline);
        Cancellation = _ending?.Token ?? aborted;
    }

    /// <summary>Ends when the client has left or its deadline has passed.</summary>
    public CancellationToken Cancellation { get; }

    /// <inheritdoc cref="Call.Timeout"/>
    public TimeSpan? Deadline { get; }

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

    /// <summary>Whether the call is one of its connection's first, so that a short request is never refused.</summary>
    public bool IsGuaranteed { get; set; }

    /// <summary>The memory of the longest request.</summary>
    public long MostRequestMemory => (long)CopiesOfRequest * MaxRequestBytes;

    /// <summary>The number of flushes that the connection has taken.</summary>
    public int Flushes { get; private set; }

    /// <summary>Called on any thread when the call has ended, and the connection has taken its response.</summary>
    public Action? Sent { private get; set; }

    /// <summary>Counts the bytes of the messages; <see langword="null"/> if the node has no metrics.</summary>
    public Metrics.ClientTraffic? Traffic { get; set; }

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
    protected PipeWriter Writer { get; }

    /// <summary>The name in the connection's certificate, whatever the protocol.</summary>
    protected string? CertifiedName =>
        _features.Get<ITlsConnectionFeature>()?.ClientCertificate is { } shown ? CommonName.Of(shown) : null;

    /// <summary>Enters the trace that the client has named, if any. See <see cref="Tracing.Enter"/>.</summary>
    public Activity? EnterTrace(Method method)
    {
        if (!Tracing.IsWanted)
            return null;
        var headers = _features.GetRequiredFeature<IHttpRequestFeature>().Headers;
        // Several headers with this name are one list.
        string? state = headers["tracestate"];
        return Tracing.TryParse(headers.FirstValue("traceparent"), state, out var parent)
            ? Tracing.Enter(method.Path.TrimStart('/'), parent)
            : null;
    }

    /// <summary>Counts the call before its request is read.</summary>
    /// <exception cref="EtcdException">Memory is short.</exception>
    public void Reserve() => _requests.Reserve();

    /// <inheritdoc cref="RequestReader.ReadAsync"/>
    public ValueTask<IMessage?> ReadAsync(
        MessageParser parser, Queue<IMessage>? further, CancellationToken cancellationToken) =>
        _requests.ReadAsync(parser, further, cancellationToken);

    /// <inheritdoc cref="RequestReader.CancelRead"/>
    public void CancelRead() => _requests.CancelRead();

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
        var flushed = await Writer.FlushAsync(cancellationToken);
        if (flushed.IsCompleted)
            throw new OperationCanceledException("The client has left.");
        Flushes++;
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
        Memory?.Resize(CallBytes + Block.Bytes);
        if (IsStream && !_requests.HasEnded && !_aborted.IsCancellationRequested)
            Connection?.Streams?.AddDraining();
        if (Connection is null)
            Release();
        else
            Connection.ReleaseWhenSent(this, Writer);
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
    /// <returns><see langword="null"/> if the buffer has no whole request, or there is no memory for it.</returns>
    public abstract IMessage? TryParse(
        MessageParser parser, ReadOnlySequence<byte> buffer, bool isComplete, out long length);

    /// <summary>The announced length of the request that begins in a buffer, or else what has arrived.</summary>
    public abstract long ExpectedLength(ReadOnlySequence<byte> buffer);

    /// <inheritdoc cref="RequestReader.TryReserveDecoding"/>
    protected bool TryReserveDecoding(long length, int messages, long textBytes = 0, long? inflationBytes = null) =>
        _requests.TryReserveDecoding(length, messages, textBytes, inflationBytes);

    /// <inheritdoc cref="RequestReader.TryReserveUnpacking"/>
    protected bool TryReserveUnpacking(long length, long inflationBytes) =>
        _requests.TryReserveUnpacking(length, inflationBytes);
}
