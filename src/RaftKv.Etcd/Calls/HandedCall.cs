using Google.Protobuf;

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
    private readonly Queue<IMessage> _requests = new(1);
    private readonly List<IMessage> _responses = new(1);
    private bool _isRead;

    public override string? Token { get; } = http.Token;

    public override string? CertificateName => http.CertificateName;

    public override string Peer => http.Peer;

    public override bool RequiresLeader { get; } = http.RequiresLeader;

    /// <summary>Runs the call. It begins and ends on the thread pool.</summary>
    /// <param name="method">The method that the client calls.</param>
    /// <param name="services">Run the method; <see langword="null"/> for a method that must not need the loop.</param>
    /// <returns>Why the call failed; <see langword="null"/> if it succeeded.</returns>
    public async Task<EtcdException?> RunAsync(Method method, EtcdServices? services)
    {
        if (!method.IsStream)
        {
            await http.ReadAsync(method.Parser, _requests, most: 1, http.Cancellation);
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
                failure = await services.RunAsync(method.Path, this);
            }
            finally
            {
                await pool;
            }
        }

        for (var i = 0; i < _responses.Count; i++)
            await http.WriteAsync(_responses[i], http.Cancellation);
        return failure;
    }

    public override void Write(IMessage response) => _responses.Add(response);

    public override ValueTask FlushAsync()
    {
        IMessage[] responses = [.. _responses];
        _responses.Clear();
        return OnPoolAsync(LongEncoding.IsNeededFor(responses) ? LongEncoding.Aside(SendAsync) : SendAsync);

        async Task SendAsync()
        {
            foreach (var response in responses)
            {
                await http.WriteAsync(response, Cancellation);
                await http.EndResponseAsync(Cancellation);
            }

            await http.FlushAsync(Cancellation);
        }
    }

    public override ValueTask WriteListAsync(
        IMessage response, ICollection<Protocol.KeyValue> list, int field, IEnumerable<Protocol.KeyValue> keys)
    {
        return OnPoolAsync(LongEncoding.IsNeededForList(keys) ? LongEncoding.Aside(SendAsync) : SendAsync);

        Task SendAsync() => http.WriteListAsync(response, field, keys, Cancellation);
    }

    protected override async ValueTask<IMessage?> ReceiveAsync(MessageParser parser)
    {
        const int MostAtOnce = 256;
        if (_requests.Count == 0 && !_isRead)
            await OnPoolAsync(() => http.ReadAsync(parser, _requests, MostAtOnce, Cancellation));
        return _requests.TryDequeue(out var request) ? request : null;
    }

    private void OnEnd()
    {
        var reason = http.Cancelled();
        loop.Post(() => CancelSoon(reason));
    }

    private async ValueTask OnPoolAsync(Func<Task> transfer)
    {
        await pool;
        try
        {
            await transfer();
            return;
        }
        catch (Exception ended) when (ended is IOException or OperationCanceledException)
        {
            // The transfers of all streams fail together when their connection drops.
        }
        finally
        {
            await loop;
        }

        await Endings!.WaitAsync();
        throw new OperationCanceledException("The client has left, or the call was cancelled.");
    }
}
