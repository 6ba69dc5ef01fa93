namespace RaftKv.Node.Startup;

/// <summary>
/// Refuses settings that are not valid text. The runtime silently replaces their bytes, so a path would name another
/// directory.
/// </summary>
internal static class SettingsText
{
    /// <summary>Whether a value had bytes that are not UTF-8.</summary>
    public static bool IsDamaged(string? value) => value?.Contains('\uFFFD', StringComparison.Ordinal) == true;
}
