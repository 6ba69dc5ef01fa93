namespace RaftKv.Sim.Programs;

/// <summary>A queue, with the behaviour of RabbitMQ's classic queues.</summary>
/// <param name="host">Its virtual host.</param>
/// <param name="name">Its name.</param>
/// <param name="arguments">The arguments of its declaration.</param>
internal sealed class BrokerQueue(VirtualHost host, string name, AmqpTable arguments)
{
    private static readonly Comparer<QueuedMessage> _order = Comparer<QueuedMessage>.Create(
        (one, other) => (-one.Priority, one.Number).CompareTo((-other.Priority, other.Number)));

    private readonly SortedSet<QueuedMessage> _ready = new(_order);

    /// <summary>The messages that a restart finds on the disk.</summary>
    private readonly SortedSet<QueuedMessage> _stored = new(_order);

    private readonly List<(QueuedMessage Message, bool IsRemoved)> _unflushed = [];
    private long _lastNumber;
    private long _readyBytes;
    private long _usedTicks = host.NowTicks;

    public string Name => name;
    public AmqpTable Arguments => arguments;
    public bool IsDurable { get; init; }
    public bool IsAutoDelete { get; init; }

    /// <summary>The only connection that may use the queue; null: all may.</summary>
    public BrokerConnection? Owner { get; init; }

    public bool IsDeleted { get; set; }

    /// <summary>The consumers. The first one that has room gets the next message.</summary>
    public List<Consumer> Consumers { get; } = [];

    public int Count => _ready.Count;

    public bool HasUnflushed => _unflushed.Count > 0;

    /// <summary>The time at which the first message or the unused queue expires; null: neither does.</summary>
    public long? NextExpiryTicks => new[] { _ready.Min?.ExpiresTicks, ExpiresTicks }.Min();

    private long? ExpiresTicks => Consumers.Count > 0 ? null : _usedTicks + TicksOf(arguments.NumberOf("x-expires"));

    private string Overflow => arguments.TextOf("x-overflow") ?? "drop-head";

    private bool IsQuorum => QueueArguments.TypeOf(arguments) == QueueArguments.Quorum;

    /// <summary>A negative limit is none, as in RabbitMQ 4. An absent one is none, as in RabbitMQ 3.</summary>
    private long? DeliveryLimit => arguments.NumberOf(QueueArguments.DeliveryLimit);

    public void Use() => _usedTicks = host.NowTicks;

    /// <returns>False if the queue is full, and refuses the message.</returns>
    public bool Add(BrokerMessage message)
    {
        if (Overflow != "drop-head" && Exceeds(Count + 1, _readyBytes + message.Body.Length))
        {
            if (Overflow == "reject-publish-dlx")
                DeadLetters.Publish(host, this, message, "maxlen");
            return false;
        }

        var timeToLive = new[] { message.TimeToLive, arguments.NumberOf("x-message-ttl") }.Min();
        var priority = (int)Math.Min(message.Priority, arguments.NumberOf("x-max-priority") ?? 0);
        var queued = new QueuedMessage(message, ++_lastNumber, priority, host.NowTicks + TicksOf(timeToLive));
        MakeReady(queued);
        if (Stores(message))
            _unflushed.Add((queued, false));
        return true;
    }

    /// <summary>Returns whether the queue writes a message to the disk.</summary>
    public bool Stores(BrokerMessage message) => IsDurable && (message.IsPersistent || IsQuorum);

    /// <summary>Returns a message as its next delivery shows it. A quorum queue counts the earlier ones.</summary>
    public BrokerMessage ContentOf(QueuedMessage queued)
    {
        if (!IsQuorum || queued.Deliveries == 0)
            return queued.Message;
        var headers = queued.Message.Headers();
        headers["x-delivery-count"] = AmqpField.Of(queued.Deliveries);
        return queued.Message.WithHeaders(headers);
    }

    /// <summary>Takes the first message. The caller must <see cref="Remove"/> or <see cref="Return"/> it.</summary>
    public QueuedMessage? Take()
    {
        if (_ready.Min is not { } first)
            return null;
        _ready.Remove(first);
        _readyBytes -= first.Message.Body.Length;
        return first;
    }

    /// <summary>Puts a delivered message back into its old place.</summary>
    public void Return(QueuedMessage message)
    {
        if (DeliveryLimit >= 0 && message.Deliveries > DeliveryLimit)
            Remove(message, "delivery_limit");
        else
            MakeReady(message);
    }

    /// <summary>Takes back a message at a client's request. With a negative limit, it becomes the last one.</summary>
    public void Requeue(QueuedMessage message)
    {
        if (DeliveryLimit is null or >= 0)
        {
            Return(message);
            return;
        }

        var moved = message with { Number = ++_lastNumber };
        Remove(message);
        MakeReady(moved);
        _unflushed.Add((moved, false));
    }

    /// <summary>Removes a message that was taken.</summary>
    /// <param name="message">The message.</param>
    /// <param name="reason">Why it becomes a dead letter; null: it does not.</param>
    public void Remove(QueuedMessage message, string? reason = null)
    {
        if (Stores(message.Message))
            _unflushed.Add((message, true));
        if (reason is not null && !IsDeleted)
            DeadLetters.Publish(host, this, message.Message, reason);
    }

    /// <returns>The number of removed messages.</returns>
    public int Purge()
    {
        var count = Count;
        while (Take() is { } message)
            Remove(message);
        return count;
    }

    /// <summary>Does the next thing that is due. As in RabbitMQ, a message expires only when it is the first.</summary>
    /// <returns>False if nothing is due.</returns>
    public bool Advance()
    {
        var dropsHead = Overflow == "drop-head" && Exceeds(Count, _readyBytes);
        // A new message goes to a waiting consumer directly. One that comes back needs room in the queue first.
        var mayDeliver = _ready.Min is { } first && !(dropsHead && first.Deliveries > 0);
        if (ExpiresTicks < host.NowTicks)
            host.Delete(this);
        else if (_ready.Min?.ExpiresTicks < host.NowTicks)
            Remove(Take()!, "expired");
        else if (mayDeliver && NextConsumer() is { } consumer)
            consumer.Channel.Deliver(consumer, Take()!);
        else if (dropsHead)
            Remove(Take()!, "maxlen");
        else
            return false;
        return true;
    }

    public void Flush()
    {
        foreach (var (message, isRemoved) in _unflushed)
            _ = isRemoved ? _stored.Remove(message) : _stored.Add(message);
        _unflushed.Clear();
    }

    /// <summary>Goes back to the state on the disk, after a crash.</summary>
    public void Recover()
    {
        _unflushed.Clear();
        _ready.Clear();
        _readyBytes = 0;
        Consumers.Clear();
        Use();
        foreach (var message in _stored)
            MakeReady(message);
    }

    private static long? TicksOf(long? milliseconds) =>
        milliseconds is { } time ? Math.Min(time, uint.MaxValue) * TimeSpan.TicksPerMillisecond : null;

    private bool Exceeds(int count, long bytes) =>
        count > arguments.NumberOf("x-max-length") || bytes > arguments.NumberOf("x-max-length-bytes");

    private void MakeReady(QueuedMessage message)
    {
        _ready.Add(message);
        _readyBytes += message.Message.Body.Length;
    }

    /// <summary>Consumers take turns, unless only one is active.</summary>
    private Consumer? NextConsumer()
    {
        if (arguments.Find("x-single-active-consumer") == AmqpField.True)
            return Consumers is [{ HasRoom: true } active, ..] ? active : null;
        if (Consumers.Where(consumer => consumer.HasRoom).MaxBy(consumer => consumer.Priority) is not { } next)
            return null;
        Consumers.Remove(next);
        Consumers.Add(next);
        return next;
    }
}

/// <summary>A message in one queue.</summary>
/// <param name="Message">The message.</param>
/// <param name="Number">Its place among the messages of its priority.</param>
/// <param name="Priority">Higher ones come first.</param>
/// <param name="ExpiresTicks">The time of the broker's wall clock after which it is dead; null: never.</param>
internal sealed record QueuedMessage(BrokerMessage Message, long Number, int Priority, long? ExpiresTicks)
{
    public int Deliveries { get; set; }
}

/// <summary>A subscription of a channel to a queue.</summary>
internal sealed class Consumer(BrokerChannel channel, BrokerQueue queue, string tag)
{
    public BrokerChannel Channel => channel;
    public BrokerQueue Queue => queue;
    public string Tag => tag;
    public bool NeedsAcks { get; init; }
    public bool IsExclusive { get; init; }
    public long Priority { get; init; }

    /// <summary>The most messages that it may have without acknowledging them; 0: no limit.</summary>
    public int Prefetch { get; init; }

    public int Unacknowledged { get; set; }

    public bool HasRoom => !NeedsAcks || ((Prefetch == 0 || Unacknowledged < Prefetch) && channel.HasRoom);
}
