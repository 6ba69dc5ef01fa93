namespace RaftKv.Server;

/// <summary>
/// Converts the values of an enumeration to labels of metrics: <c>compare_and_swap</c> for CompareAndSwap.
/// </summary>
internal static class LabelNames<T>
    where T : struct, Enum
{
    /// <summary>Every value with its label.</summary>
    public static IReadOnlyList<(T Value, string Label)> All { get; } =
        [.. Enum.GetValues<T>().Select(value => (value, Label($"{value}")))];

    private static string Label(string name) => string.Concat(name.Select((letter, at) =>
        char.IsUpper(letter) && at > 0 ? $"_{char.ToLowerInvariant(letter)}" : $"{char.ToLowerInvariant(letter)}"));
}
