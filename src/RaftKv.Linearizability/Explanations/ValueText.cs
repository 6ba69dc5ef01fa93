using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Words for the states, requests and answers of a user's model. A collection shows its elements.</summary>
internal static class ValueText
{
    private const int ElementsMax = 16;

    /// <summary>A value in words; null if its type has none.</summary>
    public static string? Of(object? value)
    {
        if (StateEquality.PartsOf(value) is not { } parts)
            return $"{value ?? "null"}" is var text && text != value?.GetType().ToString() ? text : null;
        var texts = parts.Take(ElementsMax + 1).Select((part, at) => at < ElementsMax ? Of(part) ?? "?" : "…");
        return $"[{string.Join(", ", texts)}]";
    }

    /// <summary>The value's own words, unless those are empty or only name its type.</summary>
    public static string OwnOrOf(object? value) =>
        $"{value}" is var own && value is not null && own != value.GetType().ToString() ? own : Of(value) ?? own;
}
