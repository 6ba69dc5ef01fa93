using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The client's end of a call. It records the call for the checks and in the trace.</summary>
internal sealed class ClientCall
{
    private static readonly EtcdError _cancelled = new((int)GrpcStatus.Cancelled, "the client has given up");
    private static readonly EtcdError _broken = new((int)GrpcStatus.Unavailable, "the connection has broken");

    private readonly SimWorld _world;
    private readonly SimLoop _loop;
    private readonly Pipe _out;
    private readonly Pipe _back;
    private readonly Signal _arrived = new();
    private readonly bool _isStream;
    private ServedCall? _served;
    private bool _isClosed;
    private bool _isBroken;
    private int _read;

    public ClientCall(SimWorld world, SimNode client, IEtcdPorts members, Exchange exchange, IMessage request)
    {
        (_world, _loop, Exchange) = (world, (SimLoop)client.Platform!.Loop, exchange);
        _isStream = MethodPaths.IsStream(exchange.Path);
        var server = members.Hosts[exchange.Member].Index;
        _out = new Pipe(world, world.Network.Link(client.Index, server), Break) { Coalesces = members.GetsBursts };
        _back = new Pipe(world, world.Network.Link(server, client.Index), Break);
        exchange.Requests.Add(new(world.Scheduler.NowTicks, request));
        world.Scheduler.Record(_loop, TraceKind.Client, exchange.Member, 0, $"calls {exchange}");
        _out.Send(() =>
        {
            _served = members.Accept(this, request.ToByteArray());
            // The request was on its way when the connection broke.
            if (_isBroken)
                _served?.Leave();
            if (_served is not null)
                return;
            exchange.FoundNoServer = true;
            Finish(_broken);
        });
    }

    public Exchange Exchange { get; }

    /// <summary>The deadline that the client sends with the call.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>The index of the client's host.</summary>
    public int Host => _loop.Index;

    /// <summary>Called for each response when it arrives.</summary>
    public required Action<IMessage> Received { private get; init; }

    /// <summary>Sends a further request of a stream; null: there are no more.</summary>
    public void Send(IMessage? request)
    {
        if (Exchange.HasEnded || _isClosed)
            return;
        _isClosed = request is null;
        if (request is not null)
        {
            Exchange.Requests.Add(new(_world.Scheduler.NowTicks, request));
            _world.Scheduler.Record(_loop, TraceKind.Client, 0, 1, $"{Exchange.Name} sends {CallText.Of(request)}");
        }

        _out.Send(() => _served?.Receive(request?.ToByteArray()));
    }

    /// <summary>Takes the next response, which makes room for another one.</summary>
    /// <returns>Null when the call has ended.</returns>
    public async ValueTask<IMessage?> ReadAsync()
    {
        while (_read == Exchange.Responses.Count)
        {
            if (Exchange.HasEnded)
                return null;
            await _arrived.WaitAsync();
        }

        _served?.MakeRoom();
        return Exchange.Responses[_read++].Message;
    }

    /// <summary>Waits for the end of a unary call.</summary>
    public async Task<Exchange> EndAsync()
    {
        while (!Exchange.HasEnded)
            await _arrived.WaitAsync();
        return Exchange;
    }

    /// <summary>Gives the call up. The server goes on until it learns of that.</summary>
    public void Cancel()
    {
        if (End(_cancelled))
            _out.Send(() => _served?.Leave());
    }

    /// <summary>Sends a response from the server.</summary>
    public void Answer(IMessage response) => _back.Send(() => Arrive(response));

    /// <summary>Sends the last responses and the status from the server.</summary>
    public void Finish(EtcdError? error, params IMessage[] responses) => _back.Send(() =>
    {
        Array.ForEach(responses, Arrive);
        End(error);
    });

    /// <summary>Tells the client that the server's process has ended.</summary>
    public void Reset() => Finish(_broken);

    /// <summary>Ends the call on both sides at once.</summary>
    public void Break()
    {
        _isBroken = true;
        End(_broken);
        _served?.Leave();
    }

    private void Arrive(IMessage response)
    {
        if (Exchange.HasEnded)
            return;
        Exchange.Responses.Add(new(_world.Scheduler.NowTicks, response));
        Received(response);
        if (_isStream)
            _world.Scheduler.Record(_loop, TraceKind.Client, 0, 2, $"{Exchange.Name} gets {CallText.Of(response)}");
        else
            _served?.MakeRoom();
        _arrived.Set();
    }

    private bool End(EtcdError? error)
    {
        if (Exchange.HasEnded)
            return false;
        (Exchange.EndedTicks, Exchange.Error) = (_world.Scheduler.NowTicks, error);
        var verb = error is null ? "done " : Exchange.IsUnknown ? "lost " : "fails";
        var last = _isStream ? null : Exchange.Response;
        _world.Scheduler.Record(
            _loop, TraceKind.Client, error?.Code ?? 0, last?.CalculateSize() ?? 0,
            $"{verb} {Exchange}: {CallText.Of(new Answer(last, error))}");
        _arrived.Set();
        return true;
    }
}
