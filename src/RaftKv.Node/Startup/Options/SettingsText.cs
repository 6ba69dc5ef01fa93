namespace RaftKv.Node.Startup;

/// <summary>
/// Refuses settings that are not valid text. The runtime silently replaces their bytes, so a path would name another
/// directory.
/// </summary>
internal static class SettingsText
{
    private const char Replacement = '\uFFFD';

    /// <summary>Whether a flag or a variable had bytes that are not UTF-8.</summary>
    public static bool IsDamaged(string? value) => value?.Contains(Replacement, StringComparison.Ordinal) == true;

    /// <summary>Reads a file in UTF-8, or in the encoding that its byte order mark names.</summary>
    /// <exception cref="FormatException">The file is too long, or is not valid text.</exception>
    public static string Read(string file, int maxCharacters)
    {
        using var reader = File.OpenText(file);
        var letters = new char[maxCharacters + 1];
        var text = new string(letters, 0, reader.ReadBlock(letters));
        if (text.Length > maxCharacters)
            throw new FormatException($"the file has more than {maxCharacters} characters. Is it the right one?");
        if (text.AsSpan().IndexOfAny(Replacement, '\0') is >= 0 and var wrong)
            throw new FormatException(
                $"line {text.AsSpan(0, wrong).Count('\n') + 1} is not UTF-8. Save the file as UTF-8.");
        return text;
    }
}
