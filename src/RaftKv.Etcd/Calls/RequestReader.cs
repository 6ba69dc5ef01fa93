using System.IO.Pipelines;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using RaftKv.Etcd.Connections;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Calls;

/// <summary>Reads the requests of one call, and gets their memory: first for their bytes, then for decoding.</summary>
internal sealed class RequestReader(HttpCall call, PipeReader body)
{
    /// <summary>A request up to this length is small work. It never waits for memory.</summary>
    public const int ShortBytes = MemoryAccount.SmallBytes / HttpCall.CopiesOfRequest;

    /// <summary>The memory of a message in a request, with its result. It may arrive as two bytes.</summary>
    private const int MessageBytes = 448;

    /// <summary>No valid request has more messages: each operation of a transaction is two.</summary>
    private const int MostMessages = 1 + (2 * KvLimits.HighestEtcdOperations);

    private const int MostFurther = 255;

    // The length of the requests that the present read has decoded, and the further memory of their objects.
    private long _decodedBytes;
    private long _objectBytes;

    // By how much unpacking has lengthened those requests.
    private long _inflationBytes;

    // The memory that the call needs for its next request, and has not got; otherwise 0.
    private long _wantedBytes;
    private Upload? _upload;

    /// <summary>Whether the client has sent everything.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Streams and locks have their own share, which no short call frees. So they do not wait.</summary>
    private bool MayWait => call is { Memory.Use: MemoryUse.Requests, Connection: not null };

    /// <summary>Counts the call without a request.</summary>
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
        _decodedBytes = _objectBytes = _inflationBytes = 0;
        try
        {
            while (true)
            {
                var read = await (_upload?.ReadAsync(body, cancellationToken) ?? body.ReadAsync(cancellationToken));
                HasEnded = read.IsCompleted;
                IMessage? first = null;
                var expectedBytes = read.Buffer.Length;
                try
                {
                    first = await DecodeAsync(read, parser, further);
                    if (first is not null || (_wantedBytes == 0 && (read.IsCompleted || read.IsCanceled)))
                        return first;
                    if (_wantedBytes == 0)
                        expectedBytes = call.ExpectedLength(read.Buffer);
                }
                finally
                {
                    // Also after a failure: the connection's next call must not find a read in progress.
                    var consumed = read.Buffer.GetPosition(first is null ? 0 : _decodedBytes);
                    body.AdvanceTo(consumed, first is null ? read.Buffer.End : consumed);
                }

                if (expectedBytes > 0)
                    await ReserveUploadAsync(expectedBytes, cancellationToken);
                if (_wantedBytes > 0)
                    await WaitToDecodeAsync(cancellationToken);
            }
        }
        catch (BadHttpRequestException malformed)
        {
            throw new EtcdException(GrpcStatus.InvalidArgument, $"the request is malformed: {malformed.Message}");
        }
        finally
        {
            if (_upload is not null)
                call.Connection!.Uploads.Remove(_upload);
            _upload = null;
        }
    }

    /// <summary>Ends the present read without an exception.</summary>
    public void CancelRead()
    {
        try
        {
            body.CancelPendingRead();
        }
        catch (Exception aborted) when (aborted is IOException or OperationCanceledException)
        {
            // The client has left, which ends the read, too.
        }
    }

    /// <summary>Asks for the memory of a compressed request, before it is unpacked.</summary>
    /// <param name="length">Its bytes.</param>
    /// <param name="inflationBytes">By how much unpacking lengthens it.</param>
    public bool TryReserveUnpacking(long length, long inflationBytes)
    {
        var bytes = MemoryWith(length + inflationBytes);
        // After a wait, the call may already have the memory for the messages that an earlier attempt has counted.
        return bytes <= call.Memory?.Bytes || TryReserveInTurn(bytes);
    }

    /// <summary>Asks for the memory of a complete request, before it is decoded.</summary>
    /// <param name="length">Its bytes.</param>
    /// <param name="messages">The number of its messages.</param>
    /// <param name="textBytes">The memory of the text that the parser makes of it.</param>
    /// <param name="inflationBytes">By how much unpacking has lengthened it; null: it was not compressed.</param>
    /// <exception cref="EtcdException">It has too many messages.</exception>
    public bool TryReserveDecoding(long length, int messages, long textBytes, long? inflationBytes)
    {
        if (messages > MostMessages)
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "too many operations in txn request");
        var ownBytes = (MessageBytes * messages) + textBytes;
        var objectBytes = ownBytes > HttpCall.CallBytes ? ownBytes : 0;
        if (!TryReserveInTurn(MemoryWith(length + (inflationBytes ?? 0)) + objectBytes))
        {
            // The unpacked bytes are dropped. Calls that kept their memory would wait for each other.
            if (inflationBytes is not null)
                call.Memory?.Resize(MemoryWith(0));
            return false;
        }

        _objectBytes += objectBytes;
        _inflationBytes += inflationBytes ?? 0;
        return true;
    }

    /// <summary>The memory of the requests that the present read has decoded, and of one more.</summary>
    private long MemoryWith(long length) => MemoryOf(_decodedBytes + _inflationBytes + length) + _objectBytes;

    private bool TryReserveInTurn(long bytes)
    {
        var wouldOvertake = bytes > Math.Max(MemoryAccount.SmallBytes, call.Memory?.Bytes ?? 0)
            && MayWait && call.Connection!.Uploads.AreWaitingToDecode;
        if (!wouldOvertake && TryResize(bytes))
            return true;
        _wantedBytes = bytes;
        return false;
    }

    private long MemoryOf(long requestBytes) => Math.Max(
        call.Memory?.Use == MemoryUse.Watches ? HttpCall.WaitingCallBytes : HttpCall.CallBytes,
        HttpCall.CopiesOfRequest * requestBytes);

    private bool TryResize(long bytes)
    {
        if (call.IsGuaranteed && bytes == HttpCall.CallBytes)
            call.Memory?.Resize(bytes);
        return call.Memory?.TryResize(bytes) != false;
    }

    private void Reserve(long requestBytes)
    {
        if (!TryResize(MemoryOf(requestBytes)))
            throw Refuse();
    }

    private async ValueTask ReserveUploadAsync(long bytes, CancellationToken cancellationToken)
    {
        if (bytes <= ShortBytes || call.Connection is null)
            Reserve(bytes);
        if (call.Connection is not { Uploads: var uploads } connection)
            return;
        _upload ??= uploads.Add(connection);
        if (bytes <= Math.Max(ShortBytes, _upload.Bytes) || uploads.TryReserve(_upload, bytes))
            return;
        if (!MayWait || !await uploads.WaitToArriveAsync(_upload, bytes, connection, cancellationToken))
            throw Refuse();
    }

    private async Task WaitToDecodeAsync(CancellationToken cancellationToken)
    {
        if (!MayWait || _wantedBytes <= MemoryAccount.SmallBytes)
            throw Refuse();
        if (!await call.Connection!.Uploads.WaitToDecodeAsync(_upload!, call.Memory!, _wantedBytes, cancellationToken))
            throw Refuse();
        // The next read must return the same bytes, and not wait for more.
        if (!HasEnded)
            CancelRead();
    }

    private EtcdException Refuse()
    {
        var cause = call.Memory?.Use == MemoryUse.Watches ? RefusalCause.WatchMemory : RefusalCause.RequestMemory;
        call.Connection?.Refusals.Add(cause);
        call.Connection?.Uploads.EndStalled();
        return EtcdException.TooManyRequests();
    }

    private ValueTask<IMessage?> DecodeAsync(in ReadResult read, MessageParser parser, Queue<IMessage>? further) =>
        call.LongDecoding is { } slow && read.Buffer.Length >= LongDecoding.LeastBytes
            ? new ValueTask<IMessage?>(DecodeLongAsync(slow, read, parser, further))
            : new ValueTask<IMessage?>(Decode(read, parser, further));

    /// <summary>A method of its own, so that a short request allocates no closure.</summary>
    private Task<IMessage?> DecodeLongAsync(
        LongDecoding decoding, ReadResult read, MessageParser parser, Queue<IMessage>? further) =>
        decoding.RunAsync(() => Decode(read, parser, further));

    private IMessage? Decode(in ReadResult read, MessageParser parser, Queue<IMessage>? further)
    {
        var rest = read.Buffer;
        IMessage? first = null;
        _wantedBytes = 0;
        try
        {
            while ((first is null || further?.Count < MostFurther)
                && call.TryParse(parser, rest, read.IsCompleted, out var length) is { } request)
            {
                if (first is null)
                    first = request;
                else
                    further!.Enqueue(request);
                call.Traffic?.AddReceived(length);
                _decodedBytes += length;
                rest = rest.Slice(length);
            }
        }
        catch (EtcdException) when (first is not null)
        {
            // The requests before the bad one run first. The next read finds it again.
        }

        if (first is not null)
            call.Memory?.Resize(call.Memory.Bytes + rest.Length);
        return first;
    }
}
