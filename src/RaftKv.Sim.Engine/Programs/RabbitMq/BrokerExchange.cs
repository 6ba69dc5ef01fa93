namespace RaftKv.Sim.Programs;

/// <summary>An exchange, with the bindings that lead from it to queues and other exchanges.</summary>
/// <param name="name">Its name.</param>
/// <param name="type">One of <see cref="Types"/>.</param>
internal sealed class BrokerExchange(string name, string type)
{
    public static IReadOnlyList<string> Types { get; } = ["direct", "fanout", "topic", "headers"];

    public string Name => name;
    public string Type => type;
    public bool IsDurable { get; init; } = true;
    public bool IsAutoDelete { get; init; }
    public bool IsInternal { get; init; }

    /// <summary>The exchange that gets the messages which match no binding; null: none does.</summary>
    public string? Alternate { get; init; }

    public List<Binding> Bindings { get; } = [];

    public bool Matches(Binding binding, BrokerMessage message) => type switch
    {
        "direct" => binding.Key == message.RoutingKey,
        "topic" => MatchesTopic(Words(binding.Key), Words(message.RoutingKey)),
        "headers" => MatchesHeaders(binding.Arguments, message.Headers()),
        _ => true,
    };

    private static string[] Words(string key) => key.Length == 0 ? [] : key.Split('.');

    /// <summary>* stands for one word, and # for any number of words.</summary>
    private static bool MatchesTopic(ReadOnlySpan<string> pattern, ReadOnlySpan<string> words)
    {
        if (pattern.IsEmpty)
            return words.IsEmpty;
        if (pattern[0] == "#")
            return MatchesTopic(pattern[1..], words) || (!words.IsEmpty && MatchesTopic(pattern, words[1..]));
        if (words.IsEmpty)
            return false;
        return (pattern[0] == "*" || pattern[0] == words[0]) && MatchesTopic(pattern[1..], words[1..]);
    }

    private static bool MatchesHeaders(AmqpTable wanted, AmqpTable headers)
    {
        var mode = wanted.TextOf("x-match") ?? "all";
        var countsAll = mode.EndsWith("-with-x", StringComparison.Ordinal);
        var results = wanted
            .Where(each => each.Key != "x-match" && (countsAll || !each.Key.StartsWith("x-", StringComparison.Ordinal)))
            .Select(each => headers.Find(each.Key) is { } had && (each.Value.Type == 'V' || had.IsLike(each.Value)));
        return mode.StartsWith("any", StringComparison.Ordinal) ? results.Contains(true) : !results.Contains(false);
    }
}

/// <summary>A binding of an exchange.</summary>
/// <param name="Target">A <see cref="BrokerQueue"/> or a <see cref="BrokerExchange"/>.</param>
/// <param name="Key">The routing key, or a pattern for it.</param>
/// <param name="Arguments">The headers that a message needs.</param>
internal sealed record Binding(object Target, string Key, AmqpTable Arguments)
{
    public bool IsLike(Binding other) =>
        Target == other.Target && Key == other.Key && Arguments.IsLike(other.Arguments);
}
