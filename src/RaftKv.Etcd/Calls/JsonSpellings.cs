using System.Buffers;
using System.Text;
using System.Text.Json;
using Google.Protobuf.Reflection;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Rewrites the spellings that protobuf's JSON mapping allows, but that the library's parser refuses or misreads.
/// </summary>
internal sealed class JsonSpellings
{
    /// <summary>The parser would take null for a second member of a oneof, but it skips an unknown name.</summary>
    private const string IgnoredField = "\"\":null";

    private readonly ReadOnlySequence<byte> _json;
    private readonly StringBuilder _text = new();

    /// <summary>The bytes of the request for which the text has its spelling.</summary>
    private long _copied;

    private JsonSpellings(in ReadOnlySequence<byte> json) => _json = json;

    /// <summary>Returns the text for the parser.</summary>
    /// <param name="json">One well-formed value.</param>
    /// <param name="request">The type of the request.</param>
    public static string Normalize(in ReadOnlySequence<byte> json, MessageDescriptor request)
    {
        var reader = new Utf8JsonReader(json);
        reader.Read();
        if (reader.TokenType == JsonTokenType.Null)
            return "{}";
        var spellings = new JsonSpellings(json);
        if (reader.TokenType == JsonTokenType.StartObject)
            spellings.ReadObject(ref reader, request);
        return spellings.Finish();
    }

    private static FieldDescriptor? FindField(ref Utf8JsonReader reader, MessageDescriptor? message)
    {
        foreach (var field in message?.Fields.InDeclarationOrder() ?? [])
        {
            if (reader.ValueTextEquals(field.Name) || reader.ValueTextEquals(field.JsonName))
                return field;
        }

        return null;
    }

    private static string TextOfNumber(ref Utf8JsonReader reader) => reader.HasValueSequence
        ? Encoding.UTF8.GetString(reader.ValueSequence)
        : Encoding.UTF8.GetString(reader.ValueSpan);

    /// <summary>Whether a string surely needs no conversion. This saves a copy of nearly every value.</summary>
    private static bool IsStandardBase64(ref Utf8JsonReader reader)
    {
        if (reader.ValueIsEscaped)
            return false;
        if (!reader.HasValueSequence)
            return reader.ValueSpan.Length % 4 == 0 && !reader.ValueSpan.ContainsAny("-_"u8);
        var value = reader.ValueSequence;
        return value.Length % 4 == 0 && value.PositionOf((byte)'-') is null && value.PositionOf((byte)'_') is null;
    }

    /// <summary>Converts Base64 for URLs, and adds missing padding.</summary>
    private static string ToStandardBase64(string text)
    {
        var standard = text.Replace('-', '+').Replace('_', '/');
        if (standard.Contains('=', StringComparison.Ordinal))
            return standard;
        var digits = standard.Count(character => !char.IsWhiteSpace(character));
        return standard + new string('=', (4 - (digits % 4)) % 4);
    }

    private void ReadObject(ref Utf8JsonReader reader, MessageDescriptor? message)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var nameAt = reader.TokenStartIndex;
            var field = FindField(ref reader, message);
            reader.Read();
            if (field is not null && reader.TokenType == JsonTokenType.Null)
                Replace(nameAt, reader.BytesConsumed, IgnoredField);
            else
                ReadValue(ref reader, field);
        }
    }

    private void ReadValue(ref Utf8JsonReader reader, FieldDescriptor? field)
    {
        var start = reader.TokenStartIndex;
        switch (reader.TokenType)
        {
            case JsonTokenType.StartArray:
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                    ReadValue(ref reader, field);
                break;
            case JsonTokenType.StartObject:
                ReadObject(ref reader, field?.FieldType == FieldType.Message ? field.MessageType : null);
                break;
            // The parser reads a number as a double, which rounds ids. It reads a number in quotes exactly.
            // The number of an enum must have no quotes.
            case JsonTokenType.Number when !reader.TryGetInt32(out _):
                Replace(start, reader.BytesConsumed, $"\"{TextOfNumber(ref reader)}\"");
                break;
            case JsonTokenType.String when field?.FieldType == FieldType.Bytes && !IsStandardBase64(ref reader):
                var text = reader.GetString()!;
                var standard = ToStandardBase64(text);
                if (standard != text)
                    Replace(start, reader.BytesConsumed, $"\"{JsonEncodedText.Encode(standard)}\"");
                break;
        }
    }

    private void Replace(long start, long end, string spelling)
    {
        _text.Append(Encoding.UTF8.GetString(_json.Slice(_copied, start - _copied)));
        _text.Append(spelling);
        _copied = end;
    }

    private string Finish()
    {
        var rest = Encoding.UTF8.GetString(_json.Slice(_copied));
        return _copied == 0 ? rest : _text.Append(rest).ToString();
    }
}
