namespace RaftKv.Sim.Programs;

/// <summary>A channel of a connection, with its consumers and the messages that they have not acknowledged.</summary>
internal sealed class BrokerChannel
{
    private readonly BrokerConnection _connection;
    private readonly ushort _number;
    private readonly VirtualHost _host;
    private readonly Declarations _declarations;
    private readonly Publisher _publisher;
    private readonly List<Consumer> _consumers = [];
    private readonly SortedDictionary<long, Delivery> _unacknowledged = [];
    private long _lastTag;
    private int _prefetchOfConsumers;
    private int _prefetchOfChannel;

    public BrokerChannel(BrokerConnection connection, ushort number, VirtualHost host)
    {
        _connection = connection;
        _number = number;
        _host = host;
        _declarations = new Declarations(connection, host);
        _publisher = new Publisher(this, connection.Broker, host);
    }

    /// <summary>After an error, a channel ignores all frames until the client has confirmed its end.</summary>
    public bool IsClosed { get; private set; }

    public bool HasRoom => _prefetchOfChannel == 0
        || _unacknowledged.Values.Count(delivery => delivery.Consumer is not null) < _prefetchOfChannel;

    public void Send(AmqpWriter? method, BrokerMessage? message = null)
    {
        if (method is not null && !IsClosed)
            _connection.Send(_number, method, message);
    }

    public void HandleContent(AmqpFrame frame) => _publisher.Continue(frame);

    public void Handle(AmqpMethod method, AmqpReader fields)
    {
        switch (method)
        {
            case AmqpMethod.BasicPublish:
                _publisher.Begin(fields);
                break;
            case AmqpMethod.ConfirmSelect:
                _publisher.Confirms = true;
                Send(fields.Bits()[0] ? null : AmqpWriter.Of(AmqpMethod.ConfirmSelectOk));
                break;
            case AmqpMethod.BasicQos:
                SetPrefetch(fields);
                break;
            case AmqpMethod.BasicConsume:
                Consume(fields);
                break;
            case AmqpMethod.BasicCancel:
                var tag = fields.Text();
                _consumers.FindAll(consumer => consumer.Tag == tag).ForEach(Cancel);
                Send(fields.Bits()[0] ? null : AmqpWriter.Of(AmqpMethod.BasicCancelOk).Text(tag));
                break;
            case AmqpMethod.BasicGet:
                Get(fields);
                break;
            case AmqpMethod.BasicAck or AmqpMethod.BasicNack or AmqpMethod.BasicReject:
                Settle(method, fields);
                break;
            case AmqpMethod.BasicRecover:
                ForgetAll().ForEach(delivery => delivery.Queue.Requeue(delivery.Message));
                Send(AmqpWriter.Of(AmqpMethod.BasicRecoverOk));
                break;
            case AmqpMethod.TxSelect:
                throw AmqpException.Missing("transactions", "Use publisher confirms.");
            default:
                Send(_declarations.Run(method, fields));
                break;
        }
    }

    public void Deliver(Consumer consumer, QueuedMessage queued)
    {
        var method = AmqpWriter.Of(AmqpMethod.BasicDeliver).Text(consumer.Tag);
        var content = consumer.Queue.ContentOf(queued);
        HandOut(method, new Delivery(consumer.Queue, queued, consumer), consumer.NeedsAcks);
        Send(method, content);
    }

    /// <summary>Tells a consumer that its queue is gone.</summary>
    public void Cancelled(Consumer consumer)
    {
        _consumers.Remove(consumer);
        Send(AmqpWriter.Of(AmqpMethod.BasicCancel).Text(consumer.Tag).Bit(true));
    }

    /// <summary>Ends the consumers, and gives their messages back to the queues.</summary>
    public void Close()
    {
        IsClosed = true;
        _consumers.ToList().ForEach(Cancel);
        ForgetAll().ForEach(delivery => delivery.Queue.Return(delivery.Message));
    }

    private void SetPrefetch(AmqpReader fields)
    {
        _ = fields.Long(); // a limit in bytes, which RabbitMQ does not have either
        var count = fields.Short();
        if (fields.Bits()[0])
            _prefetchOfChannel = count;
        else
            _prefetchOfConsumers = count;
        Send(AmqpWriter.Of(AmqpMethod.BasicQosOk));
    }

    private void Consume(AmqpReader fields)
    {
        _ = fields.Short(); // reserved
        var name = fields.Text();
        var tag = fields.Text();
        var bits = fields.Bits(); // no-local, no-ack, exclusive, no-wait
        if (name == "amq.rabbitmq.reply-to")
            throw AmqpException.Missing("direct reply-to", "Let the answers go to an exclusive queue.");
        if (_consumers.Exists(consumer => consumer.Tag == tag))
            throw AmqpException.NotAllowed($"attempt to reuse consumer tag '{tag}'");
        var queue = _declarations.Queue(name);
        if (queue.Consumers.Exists(other => other.IsExclusive || bits[2]))
            throw AmqpException.AccessRefused($"{_host.Describe("queue", queue.Name)} in exclusive use");
        var added = new Consumer(this, queue, tag.Length > 0 ? tag : _connection.Broker.NewName("amq.ctag-"))
        {
            NeedsAcks = !bits[1],
            IsExclusive = bits[2],
            Priority = fields.Table().NumberOf("x-priority") ?? 0,
            Prefetch = _prefetchOfConsumers,
        };
        _consumers.Add(added);
        queue.Consumers.Add(added);
        Send(bits[3] ? null : AmqpWriter.Of(AmqpMethod.BasicConsumeOk).Text(added.Tag));
    }

    private void Cancel(Consumer consumer)
    {
        _consumers.Remove(consumer);
        var queue = consumer.Queue;
        queue.Consumers.Remove(consumer);
        queue.Use();
        if (queue is { IsAutoDelete: true, Consumers: [] })
            _host.Delete(queue);
    }

    private void Get(AmqpReader fields)
    {
        _ = fields.Short(); // reserved
        var queue = _declarations.Queue(fields.Text());
        queue.Use();
        if (queue.Take() is not { } queued)
        {
            Send(AmqpWriter.Of(AmqpMethod.BasicGetEmpty).Text(""));
            return;
        }

        var method = AmqpWriter.Of(AmqpMethod.BasicGetOk);
        var content = queue.ContentOf(queued);
        HandOut(method, new Delivery(queue, queued, null), needsAck: !fields.Bits()[0]);
        Send(method.Long(queue.Count), content);
    }

    /// <summary>Gives a message the next delivery tag, and adds the fields that describe it to a method.</summary>
    private void HandOut(AmqpWriter method, Delivery delivery, bool needsAck)
    {
        var (queue, queued, consumer) = delivery;
        method.LongLong(++_lastTag).Bit(queued.Deliveries > 0);
        method.Text(queued.Message.Exchange).Text(queued.Message.RoutingKey);
        queued.Deliveries++;
        if (!needsAck)
        {
            queue.Remove(queued);
            return;
        }

        _unacknowledged.Add(_lastTag, delivery);
        consumer?.Unacknowledged += 1;
    }

    private void Settle(AmqpMethod method, AmqpReader fields)
    {
        var tag = fields.LongLong();
        var bits = fields.Bits();
        var isMultiple = method != AmqpMethod.BasicReject && bits[0];
        var requeues = method != AmqpMethod.BasicAck && bits[method == AmqpMethod.BasicNack ? 1 : 0];
        var isAll = isMultiple && tag == 0;
        if (!isAll && !_unacknowledged.ContainsKey(tag))
            throw AmqpException.Precondition($"unknown delivery tag {tag}");
        List<long> tags = isMultiple ? [.. _unacknowledged.Keys.Where(each => isAll || each <= tag)] : [tag];
        foreach (var (queue, queued, _) in tags.Select(Forget))
        {
            if (requeues)
                queue.Requeue(queued);
            else
                queue.Remove(queued, method == AmqpMethod.BasicAck ? null : "rejected");
        }
    }

    private List<Delivery> ForgetAll() => _unacknowledged.Keys.ToList().ConvertAll(Forget);

    private Delivery Forget(long tag)
    {
        var delivery = _unacknowledged[tag];
        _unacknowledged.Remove(tag);
        // RabbitMQ credits the tag. A new consumer with the tag of a cancelled one thus gets beyond its prefetch.
        var credited = _consumers.Find(each => each.Tag == delivery.Consumer?.Tag && each.Queue == delivery.Queue);
        credited?.Unacknowledged -= 1;
        return delivery;
    }

    /// <summary>A message that a client has got. After basic.get, there is no consumer.</summary>
    private sealed record Delivery(BrokerQueue Queue, QueuedMessage Message, Consumer? Consumer);
}
