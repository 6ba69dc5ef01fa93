using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace RaftKv.KeyValue;

/// <summary>Shows the stored calls of one version of a class, without its code.</summary>
internal sealed class StoredCalls(HostedVersion version)
{
    /// <summary>The deepest JSON that is read. The default serializer nests less.</summary>
    public const int MaxDepth = 512;

    private readonly bool _hasOwnSerializer = version.Number > 0 && !DescribesTypes(version.Schema);

    public HostedVersion Version => version;

    /// <summary>Splits the value of a call into its arguments.</summary>
    /// <exception cref="InvalidDataException">The value is malformed.</exception>
    public static List<ReadOnlyMemory<byte>> ArgumentsOf(KvRequest call)
    {
        List<ReadOnlyMemory<byte>> arguments = [];
        var value = KeyedCalls.ArgumentsOf(call);
        var reader = new SpanReader(value.Span, "call");
        while (reader.Remaining > 0)
            arguments.Add(value[reader.Bytes("argument")]);
        return arguments;
    }

    /// <summary>Whether the default serializer has written a value. It is one or several lines of JSON then.</summary>
    public bool IsJson(ReadOnlySpan<byte> value)
    {
        if (_hasOwnSerializer || !Utf8.IsValid(value))
            return false;
        try
        {
            foreach (var line in value.Split((byte)'\n'))
            {
                var json = new Utf8JsonReader(value[line], new JsonReaderOptions { MaxDepth = MaxDepth });
                while (json.Read())
                    continue;
            }

            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Shows a call as in C#, in one line. An argument is JSON, or its bytes in hexadecimal.</summary>
    public string Describe(KvRequest call)
    {
        if (call.Key == LeaderCalls.Upgrade.Key)
            return $"version {version.Number} begins";
        if (call.Key == LeaderCalls.Timers.Key)
            return "the due timers";
        if (call.Key == LeaderCalls.Expire.Key)
            return "the end of idempotency keys";
        return $"{call.Key}({string.Join(", ", ArgumentsOf(call).Select(argument => Describe(argument.Span)))})";
    }

    /// <summary>
    /// Whether a schema describes types. With a user's own serializer, it has only commands, each with an empty
    /// description.
    /// </summary>
    private static bool DescribesTypes(string schema)
    {
        using var types = JsonDocument.Parse(schema);
        return types.RootElement.EnumerateObject().SelectMany(type => type.Value.EnumerateObject())
            .Any(member => !member.Value.ValueEquals(""));
    }

    private string Describe(ReadOnlySpan<byte> value) => IsJson(value)
        ? Encoding.UTF8.GetString(value).Replace('\n', ' ')
        : $"0x{Convert.ToHexStringLower(value)}";
}
