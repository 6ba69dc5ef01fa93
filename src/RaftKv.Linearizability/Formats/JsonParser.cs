using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;

namespace RaftKv.Linearizability.Formats;

/// <summary>Parses the objects of JSON (RFC 8259). Messages name the field in which the mistake is.</summary>
internal sealed partial class JsonParser(LineReader lines, DatumBuilder builder)
{
    private static readonly SearchValues<byte> _delimiters = SearchValues.Create(" \t,:[]{}\""u8);
    private Datum? _field;
    private int _firstLine;

    /// <summary>Reads an object after its opening brace.</summary>
    public Datum Object(int firstLine)
    {
        (_field, _firstLine) = (null, firstLine);
        return Collection(DatumKind.Map, '}', depth: 1);
    }

    private Datum Value(int depth)
    {
        var next = NextByte();
        if (next == '"')
            return builder.String(isJson: true);
        if (next is '[' or '{')
        {
            lines.Skip();
            return next == '[' ? Collection(DatumKind.Vector, ']', depth) : Collection(DatumKind.Map, '}', depth);
        }

        var token = lines.Rest;
        token = token.IndexOfAny(_delimiters) is >= 0 and var end ? token[..end] : token;
        var value = builder.Integer(token)
            ?? (token.SequenceEqual("null"u8) ? Datum.Nil
            : token.SequenceEqual("true"u8) || token.SequenceEqual("false"u8) ? builder.Text(DatumKind.Symbol, token)
            : NumberPattern().IsMatch(Encoding.UTF8.GetString(token)) ? builder.Text(DatumKind.JsonNumber, token)
            : throw Expected("a value"));
        lines.Skip(token.Length);
        return value;
    }

    private Datum Collection(DatumKind kind, char close, int depth)
    {
        builder.CheckDepth(depth);
        var first = builder.Count;
        while (NextByte() != close)
        {
            if (builder.Count > first)
                Take(',', close == ']' ? "',' or ']'" : "',' or '}'");
            if (kind == DatumKind.Map)
            {
                var name = NextByte() == '"' ? builder.String(isJson: true) : throw Expected("the name of a field");
                _field = depth == 1 ? name : _field;
                builder.Add(name);
                Take(':', "':'");
            }

            builder.Add(Value(depth + 1));
        }

        lines.Skip();
        return builder.Close(kind, first);
    }

    private void Take(char sign, string what)
    {
        if (NextByte() != sign)
            throw Expected(what);
        lines.Skip();
    }

    private int NextByte()
    {
        int next;
        while ((next = lines.Peek) is ' ' or '\t' or LineReader.End)
        {
            if (next != LineReader.End)
                lines.Skip();
            else if (!lines.Next())
                throw lines.Malformed($"the file ends inside the object that began on line {_firstLine}");
        }

        return next;
    }

    private MalformedHistoryException Expected(string what) => lines.Malformed(
        $"invalid JSON{(_field is null ? "" : $" in or after the field {_field}")}: expected {what}"
        + (lines.Line == _firstLine ? "" : $" (the object began on line {_firstLine})"));

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?$")]
    private static partial Regex NumberPattern();
}
