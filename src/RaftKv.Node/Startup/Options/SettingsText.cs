using System.Text;

namespace RaftKv.Node.Startup;

/// <summary>
/// Refuses settings that are not valid text. The runtime silently replaces their bytes, so a path would name another
/// directory. Parsers take zeros for the end of a file, so its last settings would be lost.
/// </summary>
internal static class SettingsText
{
    /// <summary>The size of the largest file of settings.</summary>
    public const int MostBytes = 4 << 20;

    /// <summary>Whether a value had bytes that are not UTF-8.</summary>
    public static bool IsDamaged(string? value) => value?.Contains('\uFFFD', StringComparison.Ordinal) == true;

    /// <summary>Reads a file of settings, which may be a pipe. Without a byte order mark, it is in UTF-8.</summary>
    /// <exception cref="FormatException">The file is too large, or damaged.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string Read(string file)
    {
        var bytes = ReadBytes(file);
        using var reader = new StreamReader(new MemoryStream(bytes));
        var text = reader.ReadToEnd();
        // Without a mark, a comment may have any encoding. A wider one has no such variants, and must decode exactly.
        var encoding = reader.CurrentEncoding;
        if (encoding is not UTF8Encoding && !bytes.AsSpan().EndsWith(encoding.GetBytes(text)))
            throw new FormatException($"it begins as {encoding.WebName.ToUpperInvariant()}, but is damaged.");
        return text.IndexOf('\0', StringComparison.Ordinal) is >= 0 and var at
            ? throw new FormatException(
                $"line {text.AsSpan(0, at).Count('\n') + 1} has zero bytes, so the file is damaged or not UTF-8.")
            : text;
    }

    private static byte[] ReadBytes(string file)
    {
        using var input = File.OpenRead(file);
        using var content = new MemoryStream();
        var chunk = new byte[16 * 1024];
        while (content.Length <= MostBytes && input.Read(chunk) is > 0 and var read)
            content.Write(chunk, 0, read);
        return content.Length <= MostBytes
            ? content.ToArray()
            : throw new FormatException($"it has more than {MostBytes >> 20} MiB, so it is no file of settings.");
    }
}
