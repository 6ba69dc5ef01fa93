namespace RaftKv.Sim.Programs;

/// <summary>
/// The arguments of a queue that RabbitMQ knows. It ignores all others, also in a redeclaration. A declaration is
/// refused only if both version 3.10 and version 4.2 refuse it.
/// </summary>
internal static class QueueArguments
{
    public const string Quorum = "quorum";
    public const string DeliveryLimit = "x-delivery-limit";

    private const string Classic = "classic";
    private const string Type = "x-queue-type";
    private const string DeadLetterExchange = "x-dead-letter-exchange";
    private const string DeadLetterKey = "x-dead-letter-routing-key";
    private const string LeaderLocator = "x-queue-leader-locator";

    private static readonly Argument[] _known =
    [
        new("x-expires", value => value.Number > 0),
        new("x-message-ttl", IsCount),
        new(DeadLetterExchange, IsText),
        new(DeadLetterKey, IsText),
        new("x-max-length", IsCount),
        new("x-max-length-bytes", IsCount),
        new("x-overflow", OneOf("drop-head", "reject-publish", "reject-publish-dlx")),
        new("x-single-active-consumer", value => value.Type == AmqpField.True.Type),
        new("x-max-priority", value => value.Number is >= 0 and <= byte.MaxValue, Classic),
        new("x-queue-mode", OneOf("default", "lazy"), Classic),
        new("x-queue-version", value => value.Number is 1 or 2, Classic),
        new("x-queue-master-locator", _ => true, Classic),
        new(DeliveryLimit, value => value.Number is not null, Quorum),
        new("x-dead-letter-strategy", OneOf("at-most-once", "at-least-once"), Quorum),
        new("x-max-in-memory-length", IsCount, Quorum),
        new("x-max-in-memory-bytes", IsCount, Quorum),
        new("x-quorum-initial-group-size", value => value.Number > 0, Quorum),
        new(LeaderLocator, OneOf("client-local", "balanced", "random", "least-leaders", "min-masters")),
    ];

    public static string TypeOf(AmqpTable arguments) => arguments.Find(Type)?.Content ?? Classic;

    /// <summary>Returns an argument with which no queue can be created; null: there is none.</summary>
    public static string? FindInvalid(AmqpTable arguments)
    {
        var type = TypeOf(arguments);
        if (type is not (Classic or Quorum))
            return Type;
        if (arguments.ContainsKey(DeadLetterKey) && !arguments.ContainsKey(DeadLetterExchange))
            return DeadLetterKey;
        return Array.Find(_known, IsInvalid)?.Name;

        bool IsInvalid(Argument argument) =>
            arguments.Find(argument.Name) is { } value && !(argument.AppliesTo(type) && argument.IsValid(value));
    }

    /// <summary>Returns an argument in which a declaration contradicts its queue; null: there is none.</summary>
    public static string? FindChanged(AmqpTable current, AmqpTable wanted)
    {
        var type = TypeOf(current);
        return type != TypeOf(wanted)
            ? Type
            : Array.Find(_known, argument => IsCompared(argument) && !IsSame(argument.Name))?.Name;

        // Version 3 ignores a leader locator that is added to a classic queue. Only version 4 creates one with it.
        bool IsCompared(Argument argument) => argument.AppliesTo(type)
            && !(type == Classic && argument.Name == LeaderLocator && !current.ContainsKey(LeaderLocator));

        bool IsSame(string name) => current.Find(name)?.IsLike(wanted.Find(name)) ?? !wanted.ContainsKey(name);
    }

    private static bool IsCount(AmqpField value) => value.Number >= 0;

    private static bool IsText(AmqpField value) => value.Type == 'S';

    private static Func<AmqpField, bool> OneOf(params string[] texts) =>
        value => IsText(value) && texts.Contains(value.Content);

    private sealed record Argument(string Name, Func<AmqpField, bool> IsValid, string? OnlyType = null)
    {
        public bool AppliesTo(string type) => OnlyType is null || OnlyType == type;
    }
}
