using System.Text.RegularExpressions;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace RaftKv.Systems;

/// <summary>
/// Declares a queue or an exchange twice, as two builds of a service do. Each flag and each argument in turn is added,
/// removed, changed and kept, for classic queues, quorum queues and exchanges.
/// </summary>
internal sealed partial class Redeclarations(int seed) : GeneratedCalls(seed)
{
    private const string Name = "twice", Exchange = "exchange";

    private static readonly (string Key, object One, object Other)[] _ofQueues =
    [
        ("transient", true, false), ("exclusive", true, false), ("auto-delete", true, false),
        ("x-queue-type", "classic", "quorum"), ("x-queue-type", "quorum", "unknown"),
        ("x-expires", 600_000, 0), ("x-message-ttl", 5, 5L), ("x-message-ttl", 5, "5"),
        ("x-dead-letter-exchange", "a", "b"), ("x-dead-letter-routing-key", "a", "b"),
        ("x-max-length", 1, -1), ("x-max-length-bytes", 1, 2), ("x-overflow", "drop-head", "unknown"),
        ("x-single-active-consumer", false, true), ("x-max-priority", 1, 256), ("x-queue-mode", "default", "lazy"),
        ("x-queue-version", 1, 3), ("x-queue-master-locator", "random", "client-local"),
        ("x-delivery-limit", 1, -1), ("x-dead-letter-strategy", "at-most-once", "unknown"),
        ("x-max-in-memory-length", 1, 2), ("x-max-in-memory-bytes", 1, 2), ("x-quorum-initial-group-size", 1, 0),
        ("x-queue-leader-locator", "balanced", "client-local"), ("x-unknown", 1, 2),
    ];

    private static readonly (string Key, object One, object Other)[] _ofExchanges =
    [
        ("transient", true, false), ("auto-delete", true, false), ("type", "topic", "fanout"),
        ("alternate-exchange", "a", "b"), ("x-unknown", 1, 2),
    ];

    private static readonly (string Kind, string Key, object? First, object? Second)[] _cases =
    [
        .. from kind in new[] { "classic", "quorum", Exchange }
           from each in kind == Exchange ? _ofExchanges : _ofQueues
           where (kind, each.Key) is not ("classic", "x-queue-leader-locator") // RabbitMQ 3 and 4 differ
           from pair in PairsOf(each.One, each.Other)
           select (kind, each.Key, pair.First, pair.Second),
    ];

    private IConnection? _connection;
    private int _calls;

    protected override async Task<string> NextAsync()
    {
        _connection ??= await Servers.ConnectToBusAsync();
        var (kind, key, first, second) = _cases[_calls++ % _cases.Length];
        var created = await DeclareAsync(kind, key, first);
        var repeated = await DeclareAsync(kind, key, second);
        await using var channel = await _connection.CreateChannelAsync();
        await channel.QueueDeleteAsync(Name);
        await channel.ExchangeDeleteAsync(Name);
        return $"{kind} with {key} {first ?? "absent"}: {created}, then {second ?? "absent"}: {repeated}";
    }

    private static (object? First, object? Second)[] PairsOf(object one, object other) =>
        [(null, one), (one, null), (one, other), (other, other)];

    [GeneratedRegex(@"\w+ (arg|property) '[^']+'")]
    private static partial Regex Cause();

    private async Task<string> DeclareAsync(string kind, string key, object? value)
    {
        Dictionary<string, object?> arguments = [];
        if (kind == "quorum")
            arguments["x-queue-type"] = kind;
        if (kind == "quorum" && key == "x-dead-letter-routing-key")
            arguments["x-dead-letter-exchange"] = "";
        if (value is not null)
            arguments[key] = value;
        var isDurable = Take("transient") is not true;
        var isExclusive = Take("exclusive") is true;
        var isAutoDelete = Take("auto-delete") is true;
        var type = Take("type") as string ?? "direct";

        await using var channel = await _connection!.CreateChannelAsync();
        try
        {
            if (kind == Exchange)
                await channel.ExchangeDeclareAsync(Name, type, isDurable, isAutoDelete, arguments);
            else
                await channel.QueueDeclareAsync(Name, isDurable, isExclusive, isAutoDelete, arguments);
            return "done";
        }
        catch (OperationInterruptedException refusal) when (refusal.ShutdownReason is { } reason)
        {
            return $"{reason.ReplyCode} ({Cause().Match(reason.ReplyText)})";
        }

        object? Take(string flag) => arguments.Remove(flag, out var taken) ? taken : null;
    }
}
