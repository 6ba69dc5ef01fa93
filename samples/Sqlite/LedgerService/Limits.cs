namespace Samples;

/// <summary>The limits for new payments. Any build may change them, because stored commands are exempt.</summary>
internal static class Limits
{
    private const int LongestName = 100;
    private const int LongestMemo = 100_000;

    public static string? OfName(string field, string? name) =>
        name?.Length is > 0 and <= LongestName ? null : $"{field} needs 1 to {LongestName} characters";

    public static string? OfMemo(string? memo) =>
        memo?.Length > LongestMemo ? $"memo has more than {LongestMemo} characters" : null;
}
