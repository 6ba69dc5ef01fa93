using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>The option <c>--json</c> of <c>client</c> and <c>snapshot</c>. Scripts rely on its field names.</summary>
internal static class JsonOutput
{
    public const string Flag = "--json";

    public static Option<bool> Option() => new(Flag)
    {
        Description = "Print results as JSON. Errors stay text on standard error, and exit codes stay the same.",
        Recursive = true,
    };

    public static bool IsWanted(ParseResult parsed) => parsed.GetValue<bool>(Flag);

    /// <summary>Prints a result: as one line of JSON with <c>--json</c>, and otherwise as these lines.</summary>
    public static void Print(ParseResult parsed, JsonObject result, params IEnumerable<string> lines)
    {
        var output = parsed.InvocationConfiguration.Output;
        if (IsWanted(parsed))
        {
            JsonLine.Write(output, result);
            return;
        }

        foreach (var line in lines)
            output.WriteLine(line);
    }

    /// <summary>The stream for text that comes before a result. With <c>--json</c>, it is standard error.</summary>
    public static TextWriter TextStream(ParseResult parsed) =>
        IsWanted(parsed) ? parsed.InvocationConfiguration.Error : parsed.InvocationConfiguration.Output;

    /// <summary>Describes a key and its value, which is null if the key is absent.</summary>
    public static JsonObject Pair(KeyValue.KvKey key, ReadOnlyMemory<byte>? value) =>
        new JsonObject().WithBytes("key", key.Bytes).WithBytes("value", value);

    /// <summary>Adds a field with text. Bytes that are no UTF-8 go into the field NAMEBase64 instead.</summary>
    public static JsonObject WithBytes(this JsonObject result, string name, ReadOnlyMemory<byte>? bytes)
    {
        if (bytes is not { } present)
            result[name] = null;
        else if (Utf8.IsValid(present.Span))
            result[name] = Encoding.UTF8.GetString(present.Span);
        else
            result[$"{name}Base64"] = Convert.ToBase64String(present.Span);
        return result;
    }
}
