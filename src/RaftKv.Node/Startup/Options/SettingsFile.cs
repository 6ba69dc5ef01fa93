using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace RaftKv.Node.Startup;

/// <summary>
/// Reads a node's JSON file, for every command. It may have comments and trailing commas, and a byte order mark.
/// </summary>
internal static class SettingsFile
{
    /// <param name="file">The file.</param>
    /// <param name="name">How messages about the whole file name it.</param>
    /// <param name="origin">How messages about one value name it.</param>
    /// <exception cref="UsageException">The file cannot be read, or is no JSON object.</exception>
    public static IEnumerable<Setting> Read(string file, string name, string origin)
    {
        if (!File.Exists(file))
            throw new UsageException(
                Directory.Exists(file) ? $"{name} is a directory." : $"{name}: there is no such file.");
        try
        {
            var text = SettingsText.Read(file);
            if (string.IsNullOrWhiteSpace(text))
                throw new UsageException($"{name}: the file is empty.");
            using var json = new MemoryStream(Encoding.UTF8.GetBytes(text));
            return new ConfigurationBuilder().AddJsonStream(json).Build().AsEnumerable()
                .OrderBy(each => each.Key, ConfigurationKeyComparer.Instance)
                .Select(each => new Setting(each.Key, each.Value, origin));
        }
        catch (JsonException malformed)
        {
            // The parser counts from 0. Its own message can quote the rest of the file, with its passwords.
            throw new UsageException(
                $"{name}: line {malformed.LineNumber + 1}: not valid JSON at byte {malformed.BytePositionInLine + 1}. "
                + "Look for a missing quote, comma or bracket, and write each backslash twice.");
        }
        catch (Exception exception) when (exception
            is IOException or UnauthorizedAccessException or FormatException or InvalidOperationException)
        {
            throw new UsageException($"{name}: {exception.Message}");
        }
    }
}
