namespace RaftKv.Sim.Programs;

/// <summary>Runs the methods of one channel that declare, bind and delete exchanges and queues.</summary>
internal sealed class Declarations(BrokerConnection connection, VirtualHost host)
{
    private const string Reserved = "amq.";

    private string _lastQueue = "";

    /// <summary>Returns a queue. An empty name stands for the one that the channel has declared last.</summary>
    public BrokerQueue Queue(string name) => host.Queue(name.Length == 0 ? _lastQueue : name, connection);

    /// <returns>The answer; null if the client wants none.</returns>
    public AmqpWriter? Run(AmqpMethod method, AmqpReader fields)
    {
        _ = fields.Short(); // reserved
        return method switch
        {
            AmqpMethod.ExchangeDeclare => DeclareExchange(fields),
            AmqpMethod.ExchangeDelete => DeleteExchange(fields),
            AmqpMethod.ExchangeBind => Bind(fields, method, AmqpMethod.ExchangeBindOk),
            AmqpMethod.ExchangeUnbind => Bind(fields, method, AmqpMethod.ExchangeUnbindOk),
            AmqpMethod.QueueBind => Bind(fields, method, AmqpMethod.QueueBindOk),
            AmqpMethod.QueueUnbind => Bind(fields, method, AmqpMethod.QueueUnbindOk),
            AmqpMethod.QueueDeclare => DeclareQueue(fields),
            AmqpMethod.QueuePurge => Purge(fields),
            AmqpMethod.QueueDelete => DeleteQueue(fields),
            _ => throw AmqpException.Invalid($"unexpected method {method}"),
        };
    }

    private static AmqpWriter? Answer(AmqpMethod method, bool noWait) => noWait ? null : AmqpWriter.Of(method);

    private static void RefuseReserved(string kind, string name)
    {
        if (name.StartsWith(Reserved, StringComparison.Ordinal))
            throw AmqpException.AccessRefused($"{kind} name '{name}' contains reserved prefix 'amq.*'");
    }

    private static void RefuseDefault(string exchange)
    {
        if (exchange.Length == 0)
            throw AmqpException.AccessRefused("operation not permitted on the default exchange");
    }

    private static void RequireSame(bool isSame, string argument, string subject)
    {
        if (!isSame)
            throw AmqpException.Precondition($"inequivalent arg '{argument}' for {subject}");
    }

    private static void RequireValid(BrokerQueue queue, string subject)
    {
        if (QueueArguments.FindInvalid(queue.Arguments) is { } argument)
            throw AmqpException.Precondition($"invalid arg '{argument}' for {subject}");
        var transient = queue switch
        {
            { IsAutoDelete: true } => "auto-delete",
            { Owner: not null } => "exclusive-owner",
            { IsDurable: false } => "non-durable",
            _ => null,
        };
        if (transient is not null && QueueArguments.TypeOf(queue.Arguments) == QueueArguments.Quorum)
            throw AmqpException.Precondition($"invalid property '{transient}' for {subject}");
    }

    private AmqpWriter? DeclareExchange(AmqpReader fields)
    {
        var name = fields.Text();
        var type = fields.Text();
        var bits = fields.Bits(); // passive, durable, auto-delete, internal, no-wait
        var wanted = new BrokerExchange(name, type)
        {
            IsDurable = bits[1],
            IsAutoDelete = bits[2],
            IsInternal = bits[3],
            Alternate = fields.Table().TextOf("alternate-exchange"),
        };
        RefuseDefault(name);
        if (bits[0])
            _ = host.Exchange(name);
        else
            Declare(wanted);
        return Answer(AmqpMethod.ExchangeDeclareOk, noWait: bits[4]);
    }

    private void Declare(BrokerExchange wanted)
    {
        if (wanted.Type.StartsWith("x-", StringComparison.Ordinal))
            throw AmqpException.Missing(
                $"exchanges of the type {wanted.Type}", "A queue with a time to live and dead letters can delay, too.");
        if (!BrokerExchange.Types.Contains(wanted.Type))
            throw AmqpException.Invalid($"unknown exchange type '{wanted.Type}'");
        if (!host.Exchanges.TryGetValue(wanted.Name, out var old))
        {
            RefuseReserved("exchange", wanted.Name);
            host.Exchanges.Add(wanted.Name, wanted);
            return;
        }

        var subject = host.Describe("exchange", wanted.Name);
        RequireSame(old.Type == wanted.Type, "type", subject);
        RequireSame(old.IsDurable == wanted.IsDurable, "durable", subject);
        RequireSame(old.IsAutoDelete == wanted.IsAutoDelete, "auto_delete", subject);
        RequireSame(old.IsInternal == wanted.IsInternal, "internal", subject);
        RequireSame(old.Alternate == wanted.Alternate, "alternate-exchange", subject);
    }

    private AmqpWriter? DeleteExchange(AmqpReader fields)
    {
        var name = fields.Text();
        var bits = fields.Bits(); // if-unused, no-wait
        RefuseDefault(name);
        RefuseReserved("exchange", name);
        if (host.Exchanges.TryGetValue(name, out var exchange))
        {
            if (bits[0] && exchange.Bindings.Count > 0)
                throw AmqpException.Precondition($"{host.Describe("exchange", name)} in use");
            host.Delete(exchange);
        }

        return Answer(AmqpMethod.ExchangeDeleteOk, noWait: bits[1]);
    }

    /// <summary>Adds or removes a binding. The removal of one that does not exist succeeds.</summary>
    private AmqpWriter? Bind(AmqpReader fields, AmqpMethod method, AmqpMethod answer)
    {
        var targetName = fields.Text();
        var sourceName = fields.Text();
        var key = fields.Text();
        var noWait = method != AmqpMethod.QueueUnbind && fields.Bits()[0];
        var isOfQueue = method is AmqpMethod.QueueBind or AmqpMethod.QueueUnbind;
        var adds = method is AmqpMethod.QueueBind or AmqpMethod.ExchangeBind;
        RefuseDefault(sourceName);
        if (!isOfQueue)
            RefuseDefault(targetName);
        var hasTarget = isOfQueue ? host.Queues.ContainsKey(targetName) : host.Exchanges.ContainsKey(targetName);
        if (!adds && !(hasTarget && host.Exchanges.ContainsKey(sourceName)))
            return Answer(answer, noWait);
        var source = host.Exchange(sourceName);
        var binding = new Binding(isOfQueue ? Queue(targetName) : host.Exchange(targetName), key, fields.Table());
        if (!adds)
            host.Unbind(source, binding.IsLike);
        else if (!source.Bindings.Exists(binding.IsLike))
            source.Bindings.Add(binding);
        return Answer(answer, noWait);
    }

    private AmqpWriter? DeclareQueue(AmqpReader fields)
    {
        var name = fields.Text();
        var bits = fields.Bits(); // passive, durable, exclusive, auto-delete, no-wait
        if (!bits[0])
        {
            RefuseReserved("queue", name);
            name = name.Length > 0 ? name : connection.Broker.NewName("amq.gen-");
            Declare(new BrokerQueue(host, name, fields.Table())
            {
                IsDurable = bits[1] && !bits[2],
                Owner = bits[2] ? connection : null,
                IsAutoDelete = bits[3],
            });
        }

        var queue = Queue(name);
        queue.Use();
        _lastQueue = queue.Name;
        return Answer(AmqpMethod.QueueDeclareOk, noWait: bits[4])?
            .Text(queue.Name).Long(queue.Count).Long(queue.Consumers.Count);
    }

    private void Declare(BrokerQueue wanted)
    {
        var subject = host.Describe("queue", wanted.Name);
        if (QueueArguments.TypeOf(wanted.Arguments) == "stream")
            throw AmqpException.Missing("streams", "Use a classic queue or a quorum queue in tests.");
        if (!host.Queues.ContainsKey(wanted.Name))
            RequireValid(wanted, subject);
        if (host.Queues.TryAdd(wanted.Name, wanted))
            return;
        var old = Queue(wanted.Name);
        if (old.Owner != wanted.Owner)
            throw AmqpException.Locked($"cannot obtain exclusive access to locked {subject}");
        RequireSame(old.IsDurable == wanted.IsDurable, "durable", subject);
        RequireSame(old.IsAutoDelete == wanted.IsAutoDelete, "auto_delete", subject);
        if (QueueArguments.FindChanged(old.Arguments, wanted.Arguments) is { } changed)
            RequireSame(isSame: false, changed, subject);
    }

    private AmqpWriter? Purge(AmqpReader fields)
    {
        var count = Queue(fields.Text()).Purge();
        return Answer(AmqpMethod.QueuePurgeOk, noWait: fields.Bits()[0])?.Long(count);
    }

    private AmqpWriter? DeleteQueue(AmqpReader fields)
    {
        var name = fields.Text();
        var bits = fields.Bits(); // if-unused, if-empty, no-wait
        var answer = Answer(AmqpMethod.QueueDeleteOk, noWait: bits[2]);
        if (name.Length > 0 && !host.Queues.ContainsKey(name))
            return answer?.Long(0);
        var queue = Queue(name);
        if (bits[1] && queue.Count > 0)
            throw AmqpException.Precondition($"{host.Describe("queue", name)} not empty");
        if (bits[0] && queue.Consumers.Count > 0)
            throw AmqpException.Precondition($"{host.Describe("queue", name)} in use");
        host.Delete(queue);
        return answer?.Long(queue.Count);
    }
}
