namespace RaftKv.Sim.Programs;

/// <summary>The exchanges and queues of one virtual host of a broker.</summary>
internal sealed class VirtualHost
{
    private readonly TimeProvider _clock;

    public VirtualHost(string name, TimeProvider clock)
    {
        Name = name;
        _clock = clock;
        Exchanges.Add("", new BrokerExchange("", "direct"));
        Exchanges.Add("amq.match", new BrokerExchange("amq.match", "headers"));
        foreach (var type in BrokerExchange.Types)
            Exchanges.Add($"amq.{type}", new BrokerExchange($"amq.{type}", type));
    }

    public string Name { get; }
    public OrderedDictionary<string, BrokerExchange> Exchanges { get; } = [];
    public OrderedDictionary<string, BrokerQueue> Queues { get; } = [];
    public long NowTicks => _clock.GetUtcNow().UtcTicks;

    /// <exception cref="AmqpException">There is no such exchange.</exception>
    public BrokerExchange Exchange(string name) =>
        Exchanges.GetValueOrDefault(name) ?? throw AmqpException.NotFound($"no {Describe("exchange", name)}");

    /// <exception cref="AmqpException">There is no such queue, or it belongs to another connection.</exception>
    public BrokerQueue Queue(string name, BrokerConnection user)
    {
        var queue = Queues.GetValueOrDefault(name) ?? throw AmqpException.NotFound($"no {Describe("queue", name)}");
        return queue.Owner is null || queue.Owner == user
            ? queue
            : throw AmqpException.Locked($"cannot obtain exclusive access to locked {Describe("queue", name)}");
    }

    public string Describe(string kind, string name) => $"{kind} '{name}' in vhost '{Name}'";

    /// <summary>Returns the queues that get a message, each once.</summary>
    public List<BrokerQueue> Route(BrokerMessage message)
    {
        // Exchanges may be bound in a circle.
        List<object?> reached = [Exchanges.GetValueOrDefault(message.Exchange)];
        for (var i = 0; i < reached.Count; i++)
        {
            if (reached[i] is BrokerExchange exchange)
                reached.AddRange([.. TargetsOf(exchange, message).Except(reached)]);
        }

        return [.. reached.OfType<BrokerQueue>()];
    }

    /// <summary>Delivers and expires messages until nothing more is due.</summary>
    public void Settle()
    {
        while (Queues.Values.Any(queue => queue.Advance()))
        {
        }
    }

    public void Delete(BrokerQueue queue)
    {
        if (queue.IsDeleted)
            return;
        queue.IsDeleted = true;
        Queues.Remove(queue.Name);
        foreach (var consumer in queue.Consumers)
            consumer.Channel.Cancelled(consumer);
        Unbind(queue);
    }

    public void Delete(BrokerExchange exchange)
    {
        if (Exchanges.Remove(exchange.Name))
            Unbind(exchange);
    }

    public void Unbind(BrokerExchange source, Predicate<Binding> isRemoved)
    {
        if (source.Bindings.RemoveAll(isRemoved) > 0 && source is { IsAutoDelete: true, Bindings: [] })
            Delete(source);
    }

    /// <summary>Keeps only what is durable, after a crash.</summary>
    public void Recover()
    {
        foreach (var queue in Queues.Values.ToList())
        {
            queue.Recover();
            if (!queue.IsDurable)
                Delete(queue);
        }

        Exchanges.Values.Where(exchange => !exchange.IsDurable).ToList().ForEach(Delete);
    }

    private void Unbind(object target)
    {
        foreach (var source in Exchanges.Values.ToList())
            Unbind(source, binding => binding.Target == target);
    }

    private List<object?> TargetsOf(BrokerExchange exchange, BrokerMessage message)
    {
        if (exchange.Name.Length == 0)
            return [Queues.GetValueOrDefault(message.RoutingKey)];
        var matching = exchange.Bindings.Where(binding => exchange.Matches(binding, message));
        List<object?> targets = [.. matching.Select(binding => binding.Target)];
        return targets is [] && exchange.Alternate is { } name ? [Exchanges.GetValueOrDefault(name)] : targets;
    }
}
