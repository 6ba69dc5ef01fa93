using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace RaftKv.Systems;

/// <summary>
/// Calls on one channel of a broker. After each, the program waits until the broker is at rest, and prints the
/// deliveries and the lengths of the queues. Each queue has one consumer at most.
/// </summary>
internal sealed class BrokerCalls(int seed) : GeneratedCalls(seed)
{
    private const string Barrier = "barrier", Dead = "dead", Late = "late";

    private static readonly Dictionary<string, Dictionary<string, object?>> _queueArguments = new()
    {
        ["plain"] = [],
        ["short"] = new(DeadLetters) { ["x-max-length"] = 3 },
        ["strict"] = new() { ["x-max-length"] = 2, ["x-overflow"] = "reject-publish" },
        ["ranked"] = new(DeadLetters) { ["x-max-priority"] = 2 },
        [Dead] = [],
    };

    private readonly SortedSet<string> _queues = new(StringComparer.Ordinal);
    private readonly List<(string Queue, ulong Tag, string Text)> _arrived = [];
    private readonly List<ulong> _unacknowledged = [];
    private readonly HashSet<string> _consumed = [];
    private IConnection? _connection;
    private IChannel _channel = null!;
    private int _published;

    private static Dictionary<string, object?> DeadLetters =>
        new() { ["x-dead-letter-exchange"] = "", ["x-dead-letter-routing-key"] = Dead };

    protected override async Task<string> NextAsync()
    {
        if (_connection is null)
            await OpenAsync();
        var (name, call) = Below(3) == 0 ? Declaration() : Traffic();
        string result;
        try
        {
            result = await call();
            await _channel.QueueDeclarePassiveAsync(Barrier);
        }
        catch (PublishException problem)
        {
            result = problem.IsReturn ? "returned" : "refused";
        }
        catch (Exception problem) when (problem is OperationInterruptedException or OperationCanceledException)
        {
            result = $"closed with {_channel.CloseReason?.ReplyCode}";
            await OpenAsync();
        }

        return $"{name}: {result} | {await RestAsync()}";
    }

    private static string Describe(ReadOnlyMemory<byte> body, bool isRedelivered, IReadOnlyBasicProperties properties)
    {
        object? deaths = null;
        properties.Headers?.TryGetValue("x-death", out deaths);
        var history = (deaths as List<object> ?? []).Cast<Dictionary<string, object>>()
            .Select(death => $"/{Text(death["reason"])} in {Text(death["queue"])} x{death["count"]}");
        return $"{Text(body.ToArray())}{(isRedelivered ? " again" : "")}{string.Concat(history)}";

        static string Text(object bytes) => Encoding.UTF8.GetString((byte[])bytes);
    }

    private static Func<Task<string>> Done(Func<Task> call) => async () =>
    {
        await call();
        return "done";
    };

    private async Task OpenAsync()
    {
        _connection ??= await Servers.ConnectToBusAsync();
        _channel = await _connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        _unacknowledged.Clear();
        _consumed.Clear();
        await _channel.BasicQosAsync(0, (ushort)(1 + Below(3)), global: false);
        await _channel.QueueDeclareAsync(Barrier, false, false, false);
        await _channel.QueueDeclareAsync(
            Late, false, false, false, new Dictionary<string, object?>(DeadLetters) { ["x-message-ttl"] = 1 });
    }

    private string Queue() => OneOf([.. _queueArguments.Keys]);

    private string Exchange() => OneOf("direct", "fanout", "topic", "headers", "amq.topic");

    private Dictionary<string, object?> Headers() => new() { ["a"] = Below(2), ["b"] = OneOf("x", "y") };

    private (string Name, Func<Task<string>> Call) Declaration()
    {
        var queue = Queue();
        var exchange = Exchange();
        var other = Exchange();
        var key = OneOf("a", "a.b", "a.*", "#", "#.b", "*.*.c", "");
        var isOdd = Below(12) == 0;
        var match = Headers();
        match["x-match"] = OneOf("all", "any");
        var arguments = exchange == "headers" ? match : null;
        var type = exchange.Split('.')[^1];
        return Below(20) switch
        {
            < 5 => ($"declare {queue} {isOdd}", Done(() => DeclareAsync(queue, isDurable: !isOdd))),
            < 9 => ($"declare {exchange} {isOdd}", Done(() => _channel.ExchangeDeclareAsync(exchange, type, !isOdd))),
            < 13 => ($"bind {queue} {exchange} {key}",
                Done(() => _channel.QueueBindAsync(queue, exchange, key, arguments))),
            < 15 => ($"unbind {queue} {exchange} {key}",
                Done(() => _channel.QueueUnbindAsync(queue, exchange, key, arguments))),
            15 => ($"bind {other} {exchange} {key}",
                Done(() => _channel.ExchangeBindAsync(other, exchange, key, arguments))),
            16 => ($"purge {queue}", async () => $"{await _channel.QueuePurgeAsync(queue)}"),
            17 => ($"delete {queue} {isOdd}", () => DeleteAsync(queue, ifEmpty: isOdd)),
            18 => ($"delete {exchange} {isOdd}", Done(() => _channel.ExchangeDeleteAsync(exchange, isOdd))),
            _ => ("expire", Done(ExpireAsync)),
        };
    }

    private (string Name, Func<Task<string>> Call) Traffic()
    {
        var queue = Queue();
        var flag = Coin();
        var choice = Below(_unacknowledged.Count == 0 ? 14 : 22);
        if (choice < 9)
            return Publication(flag ? "" : Exchange(), flag ? queue : OneOf("a", "a.b", "b", "a.b.c", ""));
        if (choice < 12)
            return ($"get {queue} {flag}", () => GetAsync(queue, autoAck: flag));
        if (choice < 14)
            return _consumed.Remove(queue)
                ? ($"cancel {queue}", Done(() => _channel.BasicCancelAsync(queue)))
                : ($"consume {queue}", Done(() => ConsumeAsync(queue)));
        var index = Below(_unacknowledged.Count);
        var tag = _unacknowledged[index];
        if (choice == 14)
        {
            // The tags of different queues have no fixed order, so only the highest gives the same result everywhere.
            tag = _unacknowledged.Max();
            _unacknowledged.Clear();
            return ("ack all", Done(() => _channel.BasicAckAsync(tag, multiple: true).AsTask()));
        }

        // Sometimes a tag stays behind that the broker does not know.
        if (Below(20) > 0)
            _unacknowledged.RemoveAt(index);
        else
            _unacknowledged[index] = ulong.MaxValue / 4;
        return choice switch
        {
            < 18 => ($"ack {index}", Done(() => _channel.BasicAckAsync(tag, multiple: false).AsTask())),
            < 20 => ($"nack {index} {flag}", Done(() => _channel.BasicNackAsync(tag, false, flag).AsTask())),
            _ => ($"reject {index} {flag}", Done(() => _channel.BasicRejectAsync(tag, flag).AsTask())),
        };
    }

    private (string Name, Func<Task<string>> Call) Publication(string exchange, string key)
    {
        var properties = new BasicProperties { Priority = (byte)Below(4), Headers = Headers() };
        properties.Persistent = Below(8) == 0;
        var body = Encoding.UTF8.GetBytes($"m{++_published}");
        var isMandatory = Coin();
        return (
            $"publish m{_published} to {exchange} {key}",
            Done(() => _channel.BasicPublishAsync(exchange, key, isMandatory, properties, body).AsTask()));
    }

    private async Task DeclareAsync(string queue, bool isDurable)
    {
        await _channel.QueueDeclareAsync(queue, isDurable, false, false, _queueArguments[queue]);
        _queues.Add(queue);
    }

    private async Task<string> DeleteAsync(string queue, bool ifEmpty)
    {
        var count = await _channel.QueueDeleteAsync(queue, ifUnused: false, ifEmpty);
        _queues.Remove(queue);
        _consumed.Remove(queue);
        return $"{count}";
    }

    private async Task ExpireAsync()
    {
        await _channel.BasicPublishAsync("", Late, Encoding.UTF8.GetBytes($"m{++_published}"));
        for (var attempt = 0; attempt < 5000 && await _channel.MessageCountAsync(Late) > 0; attempt++)
            await Task.Delay(2);
    }

    private async Task<string> GetAsync(string queue, bool autoAck)
    {
        if (await _channel.BasicGetAsync(queue, autoAck) is not { } got)
            return "empty";
        if (!autoAck)
            _unacknowledged.Add(got.DeliveryTag);
        return $"{Describe(got.Body, got.Redelivered, got.BasicProperties)} from {got.Exchange} {got.RoutingKey}";
    }

    private async Task ConsumeAsync(string queue)
    {
        var consumer = new AsyncEventingBasicConsumer(_channel);
        consumer.ReceivedAsync += (_, got) =>
        {
            lock (_arrived)
                _arrived.Add((queue, got.DeliveryTag, Describe(got.Body, got.Redelivered, got.BasicProperties)));
            return Task.CompletedTask;
        };
        await _channel.BasicConsumeAsync(queue, autoAck: false, consumerTag: queue, consumer);
        _consumed.Add(queue);
    }

    /// <summary>Dead letters reach their queue last.</summary>
    private async Task<List<string>> LengthsAsync()
    {
        var lengths = new List<string>();
        foreach (var queue in _queues.OrderBy(queue => queue == Dead))
            lengths.Add($"{queue} {await _channel.MessageCountAsync(queue)}");
        return lengths;
    }

    private async Task<string> RestAsync()
    {
        // A queue of RabbitMQ may tell its length before it has taken an earlier message. The second answer has it.
        _ = await LengthsAsync();
        var lengths = await LengthsAsync();
        // The client calls the consumers of a channel in order, so this one is the last.
        var isCalled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var last = new AsyncEventingBasicConsumer(_channel);
        last.RegisteredAsync += (_, _) => Task.FromResult(isCalled.TrySetResult());
        var tag = await _channel.BasicConsumeAsync(Barrier, autoAck: true, last);
        await isCalled.Task;
        await _channel.BasicCancelAsync(tag);
        lock (_arrived)
        {
            var arrived = _arrived.OrderBy(each => each.Queue, StringComparer.Ordinal).ToList();
            _arrived.Clear();
            _unacknowledged.AddRange(arrived.Select(each => each.Tag));
            return string.Join(", ", lengths.Concat(arrived.Select(each => $"{each.Queue} delivers {each.Text}")));
        }
    }
}
