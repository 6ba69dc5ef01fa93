using System.Collections;
using System.Globalization;
using System.Text;
using Google.Protobuf;

namespace RaftKv.Etcd.Calls;

/// <summary>Formats messages as etcd's JSON, in short pieces. One string would take many times their memory.</summary>
internal static class JsonText
{
    /// <summary>A multiple of three, so that the pieces of a value in Base64 have no padding between them.</summary>
    private const int PieceBytes = 3 * 4096;

    private static readonly JsonFormatter _formatter =
        new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    /// <summary>The text of a message, or of the value of a field.</summary>
    public static IEnumerable<string> PiecesOf(object value) => value switch
    {
        IMessage message => message.CalculateSize() <= PieceBytes ? [Format(message)] : PiecesOfFields(message),
        ByteString bytes => PiecesOfBytes(bytes),
        string text => PiecesOfText(text),
        IEnumerable items => PiecesOfList(items),
        _ => [FormatScalar(value)],
    };

    /// <summary>Scripts search etcd's JSON as text. The formatter has no setting that leaves out its spaces.</summary>
    public static string Format(IMessage message)
    {
        var text = _formatter.Format(message).AsSpan();
        var compact = new StringBuilder(text.Length);
        var isInString = false;
        while (true)
        {
            var at = isInString ? text.IndexOfAny('"', '\\') : text.IndexOfAny('"', ' ');
            if (at < 0)
                return compact.Append(text).ToString();
            var found = text[at];
            var end = found == '\\' ? at + 2 : at + 1;
            compact.Append(found == ' ' ? text[..at] : text[..end]);
            isInString ^= found == '"';
            text = text[end..];
        }
    }

    private static string FormatScalar(object value)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        _formatter.WriteValue(text, value);
        return text.ToString();
    }

    private static IEnumerable<string> PiecesOfFields(IMessage message)
    {
        var separator = "{";
        foreach (var (field, value) in MessageParts.FieldsOf(message))
        {
            yield return $"{separator}\"{field.Name}\":";
            separator = ",";
            foreach (var piece in PiecesOf(value))
                yield return piece;
        }

        yield return "}";
    }

    private static IEnumerable<string> PiecesOfList(IEnumerable items)
    {
        yield return "[";
        var separator = "";
        foreach (var item in items)
        {
            yield return separator;
            separator = ",";
            foreach (var piece in PiecesOf(item))
                yield return piece;
        }

        yield return "]";
    }

    private static IEnumerable<string> PiecesOfText(string text)
    {
        yield return "\"";
        for (var at = 0; at < text.Length;)
        {
            var end = Math.Min(at + PieceBytes, text.Length);
            if (end < text.Length && char.IsLowSurrogate(text[end]))
                end++;
            yield return FormatScalar(text[at..end])[1..^1];
            at = end;
        }

        yield return "\"";
    }

    private static IEnumerable<string> PiecesOfBytes(ByteString bytes)
    {
        yield return "\"";
        for (var at = 0; at < bytes.Length; at += PieceBytes)
            yield return Convert.ToBase64String(bytes.Span.Slice(at, Math.Min(PieceBytes, bytes.Length - at)));
        yield return "\"";
    }
}
