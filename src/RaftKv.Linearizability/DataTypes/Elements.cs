namespace RaftKv.Linearizability.DataTypes;

/// <summary>A list or a set as a string: each element as EDN, and a line break after it. Null is empty.</summary>
internal static class Elements
{
    public const char End = '\n';
    private const int ShownMax = 8;

    public static string Of(string element) => element + End;

    /// <summary>An element with any text. Different texts stay different.</summary>
    public static string OfText(string element)
    {
        ArgumentNullException.ThrowIfNull(element);
        var escaped = element.Replace(@"\", @"\\", StringComparison.Ordinal);
        return Of(escaped.Replace($"{End}", @"\n", StringComparison.Ordinal));
    }

    public static bool IsOne(string? elements) => elements is [.., End] && Count(elements) == 1;

    public static int Count(string? elements) => elements.AsSpan().Count(End);

    /// <summary>The elements, each with its line break.</summary>
    public static IEnumerable<string> In(string? elements)
    {
        for (int at = 0, next; at < elements?.Length; at = next)
            yield return elements[at..(next = elements.IndexOf(End, at) + 1)];
    }

    /// <summary>The last elements, for people.</summary>
    public static string Describe(string? elements) =>
        (Count(elements) is var count and > ShownMax ? $"… {count - ShownMax} more … " : "")
        + string.Join(' ', In(elements).TakeLast(ShownMax).Select(element => element[..^1]));

    /// <summary>Names an element that is there twice, or that was not added. Null if there is none.</summary>
    public static string? Surplus(string? elements, IEnumerable<string?> added)
    {
        var (known, seen) = (added.ToHashSet(), new HashSet<string>());
        return In(elements).FirstOrDefault(element => !known.Contains(element) || !seen.Add(element)) is not { } wrong
            ? null
            : known.Contains(wrong) ? $"{wrong[..^1]} is there twice" : $"nobody had added {wrong[..^1]}";
    }
}
