using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Microsoft.AspNetCore.Http.Features;
using RaftKv.Etcd.Users;

namespace RaftKv.Etcd.Calls;

/// <summary>One call of a client. gRPC and JSON differ below this class only.</summary>
internal abstract class Call : IDisposable
{
    /// <summary>The bytes of a long response that are sent at a time.</summary>
    protected const int ChunkBytes = 64 * 1024;

    private readonly PipeReader _reader;
    private readonly PipeWriter _writer;
    private readonly CancellationTokenSource _ending;
    private readonly CancellationToken _aborted;
    private EtcdException? _reason;

    /// <param name="features">The request and the response.</param>
    /// <param name="timeout">How long the client waits; <see langword="null"/>: as long as it takes.</param>
    /// <param name="aborted">Ends when the client has left.</param>
    protected Call(IFeatureCollection features, TimeSpan? timeout, CancellationToken aborted)
    {
        _reader = features.GetRequiredFeature<IRequestBodyPipeFeature>().Reader;
        _writer = features.GetRequiredFeature<IHttpResponseBodyFeature>().Writer;
        _aborted = aborted;
        _ending = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        if (timeout is { } deadline)
            _ending.CancelAfter(deadline);
        Cancellation = _ending.Token;
    }

    /// <summary>Ends when the client has left, its deadline has passed, or the server ends the call.</summary>
    public CancellationToken Cancellation { get; }

    /// <summary>See <see cref="EtcdOptions.MaxRequestBytes"/>.</summary>
    public required int MaxRequestBytes { get; init; }

    /// <summary>Finds out what the caller may do.</summary>
    public required Func<Call, Access?> LogIn { private get; init; }

    /// <summary>The permissions of the caller; <see langword="null"/>: all.</summary>
    /// <exception cref="EtcdException">The caller must log in.</exception>
    public Access? Access => LogIn(this);

    /// <summary>The token that the client got from <c>Authenticate</c>; <see langword="null"/>: none.</summary>
    public abstract string? Token { get; }

    /// <summary>The name in the client's certificate. As in etcd, only gRPC has one.</summary>
    public virtual string? CertificateName => null;

    /// <summary>Whether the call must fail when this member knows no leader.</summary>
    public abstract bool RequiresLeader { get; }

    /// <summary>Reads the next request of the stream.</summary>
    /// <returns><see langword="null"/> when the client sends no more.</returns>
    /// <exception cref="EtcdException">The request is malformed or too large.</exception>
    public async ValueTask<T?> ReadAsync<T>(MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        while (true)
        {
            var read = await _reader.ReadAsync(Cancellation);
            var (buffer, length) = (read.Buffer, 0L);
            try
            {
                if (TryParse(parser, buffer, read.IsCompleted, out length) is { } request)
                    return request;
                if (read.IsCompleted)
                    return null;
            }
            finally
            {
                // Also after a failure: the connection's next call must not find a read in progress.
                var consumed = buffer.GetPosition(length);
                _reader.AdvanceTo(consumed, length > 0 ? consumed : buffer.End);
            }
        }
    }

    /// <summary>Adds a response. The end of the call sends it.</summary>
    public abstract void Write(IMessage response);

    /// <summary>Adds a response with a long list, and sends it in chunks, so it is never encoded as a whole.</summary>
    /// <param name="response">The response without the list. It must have another field.</param>
    /// <param name="field">The number of the list's field.</param>
    /// <param name="items">The items of the list. They may be enumerated twice.</param>
    public abstract Task WriteListAsync(IMessage response, int field, IEnumerable<IMessage> items);

    /// <summary>Sends a response at once. See <see cref="FlushAsync"/>.</summary>
    public ValueTask WriteAsync(IMessage response)
    {
        Write(response);
        return FlushAsync();
    }

    /// <summary>
    /// Sends the responses so far. Completes when the client's connection has room for more, so a slow client slows
    /// only its own call.
    /// </summary>
    public async ValueTask FlushAsync()
    {
        var flushed = await _writer.FlushAsync(Cancellation);
        if (flushed.IsCompleted)
            throw new OperationCanceledException("The client has left.");
    }

    /// <summary>Ends the call.</summary>
    /// <param name="failure">Why it failed; <see langword="null"/> if it succeeded.</param>
    public abstract ValueTask EndAsync(EtcdException? failure);

    /// <summary>Lets the call fail when an event happens, until the result is disposed.</summary>
    public CancellationTokenRegistration FailOn(Func<EtcdException> reason, CancellationToken happening) =>
        happening.Register(() =>
        {
            _reason ??= reason();
            _ending.Cancel();
        });

    /// <summary>
    /// Receives and sends at the same time. A failure of one side cancels the other. Both have ended when this returns,
    /// because the server gives the call's buffers to the next call of the connection.
    /// </summary>
    public async Task RunDuplexAsync(Func<Task> receive, Func<Task> send)
    {
        Exception? first = null;
        await Task.WhenAll(RunAsync(receive), RunAsync(send));
        if (first is not null)
            ExceptionDispatchInfo.Throw(first);

        async Task RunAsync(Func<Task> side)
        {
            try
            {
                await side();
            }
#pragma warning disable CA1031 // It is thrown again when both sides have ended.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                Interlocked.CompareExchange(ref first, failure, null);
                await _ending.CancelAsync();
            }
        }
    }

    /// <summary>Releases the timer of the deadline.</summary>
    public void Dispose() => _ending.Dispose();

    /// <summary>The failure that a client sees when its call was cancelled.</summary>
    public EtcdException Cancelled() => _reason ?? (_ending.IsCancellationRequested && !_aborted.IsCancellationRequested
        ? new EtcdException(GrpcStatus.DeadlineExceeded, "context deadline exceeded")
        : new EtcdException(GrpcStatus.Cancelled, "context canceled"));

    /// <summary>Decodes the first request of a buffer.</summary>
    /// <param name="parser">The parser of the request.</param>
    /// <param name="buffer">The unread bytes.</param>
    /// <param name="isComplete">Whether the client sends no more.</param>
    /// <param name="length">The bytes of the request.</param>
    /// <returns><see langword="null"/> if the buffer has no whole request.</returns>
    protected abstract T? TryParse<T>(
        MessageParser<T> parser, ReadOnlySequence<byte> buffer, bool isComplete, out long length)
        where T : class, IMessage<T>;
}
