using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace RaftKv.Node.Startup;

/// <summary>
/// Reads a node's JSON file, for every command. It may have comments and trailing commas, and a byte order mark.
/// </summary>
internal static class SettingsFile
{
    /// <summary>Far more than all options need. A longer file was given by mistake.</summary>
    private const int MaxCharacters = 1024 * 1024;

    /// <param name="file">The file.</param>
    /// <param name="name">How messages about the whole file name it.</param>
    /// <param name="origin">How messages about one value name it.</param>
    /// <exception cref="UsageException">The file cannot be read, or is no JSON object.</exception>
    public static IEnumerable<Setting> Read(string file, string name, string origin)
    {
        if (Directory.Exists(file))
            throw new UsageException($"{name} is a directory.");
        if (!File.Exists(file))
            throw new UsageException($"{name}: there is no such file.");
        byte[] json = [];
        try
        {
            json = Encoding.UTF8.GetBytes(Text(file));
            var sections = new ConfigurationBuilder().AddJsonStream(new MemoryStream(json)).Build().GetChildren();
            return [.. sections.SelectMany(Leaves).Select(leaf => new Setting(leaf.Path, leaf.Value, origin))];
        }
        catch (Exception exception) when (exception
            is IOException or UnauthorizedAccessException or JsonException or FormatException
            or InvalidOperationException)
        {
            throw new UsageException($"{name}: {Words(exception, json)}");
        }
    }

    private static IEnumerable<IConfigurationSection> Leaves(IConfigurationSection section) =>
        section.GetChildren().Any() ? section.GetChildren().SelectMany(Leaves) : [section];

    private static string Text(string file)
    {
        var text = SettingsText.Read(file, MaxCharacters);
        return string.IsNullOrWhiteSpace(text)
            ? throw new FormatException("the file is empty. It must have a JSON object with options.")
            : text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
    }

    /// <summary>The message of an error. Lines and columns count from 1, as in editors.</summary>
    private static string Words(Exception exception, byte[] json)
    {
        if (exception is not JsonException { LineNumber: { } line, BytePositionInLine: { } column })
            return exception.Message;
        var message = exception.Message;
        // For a word that only begins like true, false or null, the parser quotes the whole rest of the file.
        var token = json.AsSpan(EndOfValidTokens(json)).TrimStart(" \t\n,"u8);
        var tokenColumn = json.Length - token.Length - json.AsSpan(..^token.Length).LastIndexOf((byte)'\n') - 1;
        if (token is [(byte)'t' or (byte)'f' or (byte)'n', ..] && column > tokenColumn)
            message = "this is not JSON. Names and text need double quotes.";
        foreach (var position in (string[])[" Path: ", " LineNumber: "])
            if (message.IndexOf(position, StringComparison.Ordinal) is >= 0 and var start)
                message = message[..start];
        return $"line {line + 1}, column {column + 1}: {message}";
    }

    private static int EndOfValidTokens(byte[] json)
    {
        var reader = new Utf8JsonReader(
            json, new JsonReaderOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Allow });
        var end = 0;
        try
        {
            while (reader.Read())
                end = (int)reader.BytesConsumed;
        }
        catch (JsonException)
        {
            // The caller has this error already.
        }

        return end;
    }
}
