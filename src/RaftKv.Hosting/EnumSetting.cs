namespace RaftKv.Hosting;

/// <summary>
/// Reads a setting that has one of a few values. The runtime alone would accept any number, and combine a list of names
/// into another value.
/// </summary>
internal static class EnumSetting
{
    /// <summary>Reads one name in any letter case, or the number of one; otherwise <see langword="null"/>.</summary>
    public static object? Parse(Type type, string text) =>
        !text.Contains(',', StringComparison.Ordinal) && Enum.TryParse(type, text, ignoreCase: true, out var value)
        && Enum.IsDefined(type, value)
            ? value
            : null;
}
