namespace RaftKv.Sim.Programs;

/// <summary>Puts the frames of one channel together to messages, routes them, and confirms them.</summary>
internal sealed class Publisher(BrokerChannel channel, RabbitMqHost broker, VirtualHost host)
{
    /// <summary>The default of RabbitMQ 3.</summary>
    private const long LargestBody = 128 * 1024 * 1024;

    private readonly List<byte> _body = [];
    private BrokerMessage? _message;
    private long? _bodySize;
    private bool _isMandatory;
    private long _published;

    public bool Confirms { get; set; }

    /// <summary>Handles basic.publish. A header and the body follow.</summary>
    public void Begin(AmqpReader fields)
    {
        _ = fields.Short(); // reserved
        var exchange = host.Exchange(fields.Text());
        if (exchange.IsInternal)
            throw AmqpException.AccessRefused($"cannot publish to internal {host.Describe("exchange", exchange.Name)}");
        _message = new BrokerMessage(exchange.Name, RoutingKey: fields.Text());
        _isMandatory = fields.Bits()[0];
        _bodySize = null;
        _body.Clear();
    }

    /// <summary>Handles a header or a part of a body.</summary>
    public void Continue(AmqpFrame frame)
    {
        if (_message is null || (frame.Type == AmqpFrame.Header) != (_bodySize is null))
            throw AmqpException.Unexpected("expected method frame, got non method frame instead");
        if (frame.Type == AmqpFrame.Header)
        {
            _message = _message.WithHeaderFrame(frame.Payload, out var size);
            _bodySize = size <= LargestBody ? size : throw AmqpException.Precondition(
                $"message size {size} is larger than configured max size {LargestBody}");
        }
        else
        {
            _body.AddRange(frame.Payload);
        }

        if (_body.Count < _bodySize)
            return;
        var message = _message with { Body = [.. _body] };
        _message = null;
        Publish(message);
    }

    private void Publish(BrokerMessage message)
    {
        const int NoRoute = 312;
        // Both refuse a malformed message, which must not get into a queue.
        _ = message.TimeToLive;
        _ = message.Headers();
        var queues = host.Route(message);
        var refusals = queues.Count(queue => !queue.Add(message));
        if (queues is [] && _isMandatory)
        {
            var method = AmqpWriter.Of(AmqpMethod.BasicReturn).Short(NoRoute).Text("NO_ROUTE");
            channel.Send(method.Text(message.Exchange).Text(message.RoutingKey), message);
        }

        if (!Confirms)
            return;
        var confirm = AmqpWriter.Of(refusals == 0 ? AmqpMethod.BasicAck : AmqpMethod.BasicNack)
            .LongLong(++_published).Bit(false);
        if (queues.Exists(queue => queue.Stores(message)))
            broker.AfterFlush(() => channel.Send(confirm));
        else
            channel.Send(confirm);
    }
}
