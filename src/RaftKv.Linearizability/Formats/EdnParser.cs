using System.Buffers;

namespace RaftKv.Linearizability.Formats;

/// <summary>Parses EDN (extensible data notation) as Clojure prints it. Skips comments and metadata.</summary>
/// <param name="lines">The text.</param>
/// <param name="builder">Builds the values.</param>
/// <param name="staysInLine">Whether a value must end in the line where it begins.</param>
internal sealed class EdnParser(LineReader lines, DatumBuilder builder, bool staysInLine = false)
{
    private static readonly SearchValues<byte> _delimiters = SearchValues.Create(" \t\f\v,;[](){}\""u8);

    private string Unit => staysInLine ? "line" : "file";

    /// <summary>Reads the next value.</summary>
    public Datum Value(int depth)
    {
        builder.CheckDepth(depth);
        var next = NextByte(depth);
        switch (next)
        {
            case LineReader.End:
                throw lines.Malformed($"the {Unit} ends where a value should be");
            case '[' or '(' or '{':
                lines.Skip();
                return Collection(next == '{' ? DatumKind.Map : DatumKind.Vector, Closing(next), lines.Line, depth);
            case ']' or ')' or '}':
                throw lines.Malformed($"unmatched '{(char)next}'");
            case '"':
                return builder.String(isJson: staysInLine);
            case '^':
                lines.Skip();
                _ = Value(depth + 1);
                return Value(depth + 1);
            case '#' when lines.Rest is [_, (byte)'{', ..]:
                lines.Skip(2);
                return Collection(DatumKind.Set, '}', lines.Line, depth);
            case '#' when lines.Rest is [_, (byte)'"', ..]:
                lines.Skip();
                return new(DatumKind.Tagged, "#", [builder.String(isJson: staysInLine, isPattern: true)]);
            case '#' when lines.Rest is not [_, (byte)'#' or (byte)'\'', ..]:
                return new(DatumKind.Tagged, Token().Text, [Value(depth + 1)]);
            default:
                return Token();
        }
    }

    public static char Closing(int opening) => opening switch { '[' => ']', '(' => ')', _ => '}' };

    /// <summary>Reads a collection after its opening bracket.</summary>
    public Datum Collection(DatumKind kind, char close, int firstLine, int depth)
    {
        var first = builder.Count;
        for (int next; (next = NextByte(depth)) != close;)
            builder.Add(next == LineReader.End ? throw Unclosed(firstLine) : Value(depth + 1));
        lines.Skip();
        return kind == DatumKind.Map && (builder.Count - first) % 2 != 0
            ? throw lines.Malformed("a map has a key without a value")
            : builder.Close(kind, first);
    }

    public MalformedHistoryException Unclosed(int firstLine) =>
        lines.Malformed($"the {Unit} ends inside the collection that began on line {firstLine}");

    /// <summary>Skips blanks, comments and discarded values. Returns the byte after them, or the end.</summary>
    public int NextByte(int depth = 0)
    {
        while (true)
        {
            switch (lines.Peek)
            {
                case ' ' or ',' or '\t' or '\f' or '\v':
                    lines.Skip();
                    break;
                case ';' or LineReader.End:
                    if (staysInLine || !lines.Next())
                        return LineReader.End;
                    break;
                case '#' when lines.Rest is [_, (byte)'_', ..]:
                    lines.Skip(2);
                    _ = Value(depth + 1);
                    break;
                default:
                    return lines.Peek;
            }
        }
    }

    private Datum Token()
    {
        // In a character literal, the character after the backslash belongs to the literal, even if it is a delimiter.
        var token = lines.Rest;
        var start = token is [(byte)'\\', _, ..] ? 2 : 1;
        token = token[start..].IndexOfAny(_delimiters) is >= 0 and var end ? token[..(start + end)] : token;
        lines.Skip(token.Length);
        return token[0] == ':'
            ? builder.Text(DatumKind.Keyword, token[1..])
            : builder.Integer(token)
                ?? (token.SequenceEqual("nil"u8) ? Datum.Nil : builder.Text(DatumKind.Symbol, token));
    }
}
