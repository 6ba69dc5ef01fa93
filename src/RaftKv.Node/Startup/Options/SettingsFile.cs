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
            // AddJsonFile does not find a file whose name begins with a dot.
            return new ConfigurationBuilder().AddJsonStream(File.OpenRead(file)).Build().AsEnumerable()
                .OrderBy(each => each.Key, ConfigurationKeyComparer.Instance)
                .Select(each => new Setting(each.Key, each.Value, origin));
        }
        catch (JsonException malformed)
        {
            // The parser counts lines from 0.
            throw new UsageException(
                $"{name}: line {malformed.LineNumber + 1}: {malformed.Message.Split(" LineNumber:")[0]}");
        }
        catch (Exception exception) when (exception
            is IOException or UnauthorizedAccessException or FormatException or InvalidOperationException)
        {
            throw new UsageException($"{name}: {exception.Message}");
        }
    }
}
