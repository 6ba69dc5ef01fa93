namespace RaftKv.Sim.Programs;

/// <summary>Passes rejected, expired and surplus messages to the dead-letter exchange of their queue.</summary>
internal static class DeadLetters
{
    private const string History = "x-death";
    private const string Rejected = "rejected";

    public static void Publish(VirtualHost host, BrokerQueue queue, BrokerMessage message, string reason)
    {
        if (queue.Arguments.TextOf("x-dead-letter-exchange") is not { } exchange)
            return;
        var headers = message.Headers();
        var deaths = DeathsOf(headers);
        var death = deaths.Find(each => each.TextOf("queue") == queue.Name && each.TextOf("reason") == reason)
            ?? FirstDeath(host, queue, message, reason);
        death["count"] = AmqpField.Of((death.NumberOf("count") ?? 0) + 1);
        deaths.Remove(death);
        deaths.Insert(0, death);
        if (!headers.ContainsKey(History))
        {
            headers["x-first-death-exchange"] = AmqpField.Of(message.Exchange);
            headers["x-first-death-queue"] = AmqpField.Of(queue.Name);
            headers["x-first-death-reason"] = AmqpField.Of(reason);
        }

        headers[History] = AmqpField.Of(deaths.Select(AmqpField.Of));
        var letter = message.WithHeaders(headers).WithoutExpiration() with
        {
            Exchange = exchange,
            RoutingKey = queue.Arguments.TextOf("x-dead-letter-routing-key") ?? message.RoutingKey,
        };
        // A message that comes back to a queue although no client has rejected it would circle for ever.
        var circle = deaths.TakeWhile(each => each.TextOf("reason") != Rejected).Select(each => each.TextOf("queue"));
        foreach (var target in host.Route(letter).Where(target => !circle.Contains(target.Name)))
            target.Add(letter);
    }

    private static List<AmqpTable> DeathsOf(AmqpTable headers)
    {
        var items = headers.Find(History)?.Items() ?? [];
        return [.. items.Where(item => item.Type == 'F').Select(item => AmqpTable.Parse(item.Bytes))];
    }

    private static AmqpTable FirstDeath(VirtualHost host, BrokerQueue queue, BrokerMessage message, string reason)
    {
        var seconds = (host.NowTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerSecond;
        var death = new AmqpTable
        {
            ["reason"] = AmqpField.Of(reason),
            ["queue"] = AmqpField.Of(queue.Name),
            ["time"] = AmqpField.Of(seconds) with { Type = 'T' },
            ["exchange"] = AmqpField.Of(message.Exchange),
            ["routing-keys"] = AmqpField.Of([AmqpField.Of(message.RoutingKey)]),
        };
        if (message.Expiration is { } expiration)
            death["original-expiration"] = AmqpField.Of(expiration);
        return death;
    }
}
