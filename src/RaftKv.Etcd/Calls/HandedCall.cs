using System.Diagnostics;
using Google.Protobuf;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Exit;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Hands a call from Kestrel to the node's loop. Requests are decoded, and responses are encoded, on the thread pool. A
/// call with one request crosses once in each direction.
/// </summary>
/// <param name="http">The call on its connection.</param>
/// <param name="loop">Leads to the node's loop.</param>
/// <param name="pool">Leads to the thread pool.</param>
internal sealed class HandedCall(HttpCall http, Crossing loop, Crossing pool) : Call
{
    // Most calls have one request and one response, and need no collection.
    private IMessage? _request;
    private IMessage? _response;
    private Queue<IMessage>? _requests;
    private List<IMessage>? _earlierResponses;
    private bool _isRead;

    public override ClientConnection Connection => field ??= http.Connection ?? new ClientConnection();

    public override int Progress => http.Flushes;

    public override string? Token { get; } = http.Token;

    public override string? CertificateName => http.CertificateName;

    public override TimeSpan? Timeout => http.Deadline;

    public override string Peer => http.Peer;

    public override bool RequiresLeader { get; } = http.RequiresLeader;

    /// <summary>Runs the call. It begins and ends on the thread pool.</summary>
    /// <param name="method">The method that the client calls.</param>
    /// <param name="services">Run the method; <see langword="null"/> for a method that must not need the loop.</param>
    /// <returns>Why the call failed; <see langword="null"/> if it succeeded.</returns>
    public async Task<EtcdException?> RunAsync(Method method, EtcdServices? services)
    {
        using var span = http.EnterTrace(method);
        // A stream may stay open for months, so its work must not grow one trace.
        if (method.IsStream && span is { Recorded: true })
            Tracing.LeaveTrace();
        if (!method.IsStream)
        {
            _request = await http.ReadAsync(method.Parser, further: null, http.Cancellation);
            _isRead = true;
        }

        EtcdException? failure = null;
        if (services is null)
        {
            await method.RunAsync(this);
        }
        else
        {
            using var onEnd = http.Cancellation.UnsafeRegister(static call => ((HandedCall)call!).OnEnd(), this);
            await loop;
            try
            {
                failure = await (method.Waits
                    ? RunWaitingAsync(method, services)
                    : services.RunAsync(method.Path, this));
            }
            finally
            {
                await pool;
            }
        }

        if (failure is not null)
            span?.SetStatus(ActivityStatusCode.Error, $"{failure.Status}");
        for (var i = 0; i < _earlierResponses?.Count; i++)
            await http.WriteAsync(_earlierResponses[i], http.Cancellation);
        if (_response is not null)
            await http.WriteAsync(_response, http.Cancellation);
        _response = null;
        return failure;
    }

    protected override void Add(IMessage response)
    {
        if (_response is not null)
            (_earlierResponses ??= []).Add(_response);
        _response = response;
    }

    protected override ValueTask<bool> SendAsync()
    {
        var earlier = _earlierResponses ?? Enumerable.Empty<IMessage>();
        IMessage[] responses = _response is null ? [] : [.. earlier, _response];
        _response = null;
        _earlierResponses = null;
        var isLong = LongEncoding.IsNeededFor(responses);
        return OnPoolAsync(isLong ? LongEncoding.OnOwnThread(WriteAllAsync) : WriteAllAsync);

        async Task WriteAllAsync()
        {
            foreach (var response in responses)
            {
                await http.WriteAsync(response, Cancellation);
                await http.EndResponseAsync(Cancellation);
            }

            await http.FlushAsync(Cancellation);
        }
    }

    protected override ValueTask<bool> SendAsync(ListResponse list)
    {
        var isLong = LongEncoding.IsNeededForList(list.Keys);
        return OnPoolAsync(isLong ? LongEncoding.OnOwnThread(WriteAllAsync) : WriteAllAsync);

        async Task WriteAllAsync()
        {
            await http.WriteListAsync(list.Response, list.Field, list.Keys, Cancellation);
            await http.FlushAsync(Cancellation);
        }
    }

    protected override void ReleaseRequest()
    {
        if (http.Memory is { Bytes: > MemoryAccount.SmallBytes } memory)
            memory.Resize(HttpCall.CallBytes);
    }

    /// <summary>A response of one chunk needs no wait, and its connection tells when it has left.</summary>
    protected override bool TrySendAfterEnd(Reservation reservation)
    {
        if (http is not GrpcCall { Connection.IsHttp2: true } || reservation.Bytes > 2 * HttpCall.ChunkBytes)
            return false;
        http.Sent = () => loop.Post(reservation.Dispose);
        return true;
    }

    protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser)
    {
        var request = _request;
        _request = null;
        return request is not null || _isRead || _requests?.TryDequeue(out request) == true
            ? new ValueTask<IMessage?>(request)
            : ReceiveOnPoolAsync(parser);
    }

    private async Task<EtcdException?> RunWaitingAsync(Method method, EtcdServices services)
    {
        var trustEnded = http.Connection?.TrustEnded ?? CancellationToken.None;
        if (trustEnded.IsCancellationRequested)
            return EtcdException.Distrusted();
        var inputEnded = http.Connection?.AddWaiting() ?? CancellationToken.None;
        try
        {
            using var onEnd = inputEnded.UnsafeRegister(static call => ((HandedCall)call!).OnEnd(), this);
            using var onDistrust = trustEnded.UnsafeRegister(static call => ((HandedCall)call!).OnDistrust(), this);
            return await services.RunAsync(method.Path, this);
        }
        finally
        {
            http.Connection?.RemoveWaiting();
        }
    }

    private async ValueTask<IMessage?> ReceiveOnPoolAsync(MessageParser parser)
    {
        IMessage? request = null;
        var further = _requests ??= [];
        return await OnPoolAsync(ReadAsync) && !Cancellation.IsCancellationRequested ? request : null;

        async Task ReadAsync()
        {
            using var onCancel = Cancellation.UnsafeRegister(static http => ((HttpCall)http!).CancelRead(), http);
            request = await http.ReadAsync(parser, further, CancellationToken.None);
        }
    }

    private void OnEnd()
    {
        var reason = http.Cancelled();
        loop.Post(() => CancelSoon(reason));
    }

    private void OnDistrust() => loop.Post(() => SendAway(EtcdException.Distrusted()));

    /// <returns>False if the client has left, or the call was cancelled.</returns>
    private async ValueTask<bool> OnPoolAsync(Func<Task> transfer)
    {
        await pool;
        var running = transfer();
        await running.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await loop;
        if (!running.IsCanceled && running.Exception?.InnerException is not (IOException or OperationCanceledException))
        {
            await running;
            return true;
        }

        // The transfers of all streams fail together when their connection drops, so each waits for its turn to end.
        CancelSoon(http.Cancelled());
        await new Signal().TryWaitAsync(Cancellation);
        return false;
    }
}
