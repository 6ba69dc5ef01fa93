using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Linearizability.Formats;

/// <summary>Builds what EDN and JSON have in common: strings, whole numbers and collections, within limits.</summary>
internal sealed class DatumBuilder(LineReader lines)
{
    public const int DepthMax = 64;
    public const int ValuesMax = 1 << 24;
    private const int SharedBits = 11;
    private const int SharedMax = 1 << SharedBits;
    private const int SharedLengthMax = 7;

    // Small numbers and short texts repeat all the time. The first one in each slot is shared.
    private readonly Datum?[] _numbers = new Datum?[SharedMax];
    private readonly (ulong Code, Datum Value)[] _texts = new (ulong, Datum)[SharedMax];
    private readonly List<Datum> _items = [];
    private readonly StringBuilder _text = new();
    private int _values;

    /// <summary>The number of items in all open collections.</summary>
    public int Count => _items.Count;

    /// <summary>Starts to count the values of the next event.</summary>
    public void BeginEvent() => _values = 0;

    public void CheckDepth(int depth)
    {
        if (depth > DepthMax)
            throw lines.Malformed($"nested too deeply: more than {DepthMax} levels");
    }

    /// <summary>Adds an item to the innermost open collection.</summary>
    public void Add(Datum item) =>
        _items.Add(++_values <= ValuesMax ? item : throw lines.Malformed($"an event has more than {ValuesMax} values"));

    /// <summary>Makes a collection of the items since <see cref="Count"/> was <paramref name="first"/>.</summary>
    public Datum Close(DatumKind kind, int first)
    {
        var items = CollectionsMarshal.AsSpan(_items)[first..].ToArray();
        CollectionsMarshal.SetCount(_items, first);
        return new(kind, "", items);
    }

    /// <summary>Reads a whole number without a plus or leading zeros. Returns null for every other token.</summary>
    public Datum? Integer(ReadOnlySpan<byte> token)
    {
        if (token is not ([(byte)'0'] or [> (byte)'0' and <= (byte)'9', ..] or [(byte)'-', > (byte)'0', ..])
            || !Utf8Parser.TryParse(token, out long number, out var length)
            || length != token.Length)
            return null;
        return number is >= 0 and < SharedMax
            ? _numbers[number] ??= new(DatumKind.Integer, "", [], number)
            : new(DatumKind.Integer, "", [], number);
    }

    public Datum Text(DatumKind kind, ReadOnlySpan<byte> text)
    {
        if (text.Length > SharedLengthMax)
            return new(kind, Encoding.UTF8.GetString(text), []);

        // The code holds the whole text, so equal codes mean equal values.
        var code = (ulong)((text.Length << 4) | (int)kind);
        foreach (var letter in text)
            code = (code << 8) | letter;
        code <<= 8 * (SharedLengthMax - text.Length);
        ref var slot = ref _texts[(code * 0x9E3779B97F4A7C15) >> (64 - SharedBits)];
        if (slot.Code == code)
            return slot.Value;
        var value = new Datum(kind, Encoding.UTF8.GetString(text), []);
        if (slot.Code == 0)
            slot = (code, value);
        return value;
    }

    /// <summary>Reads a string from its opening quote on.</summary>
    /// <param name="isJson">Whether the string must end in its line.</param>
    /// <param name="isPattern">Whether it is a regular expression, which keeps its backslashes.</param>
    public Datum String(bool isJson, bool isPattern = false)
    {
        lines.Skip();
        var rest = lines.Rest;
        var stop = rest.IndexOfAny((byte)'"', (byte)'\\');
        if (stop < 0 || rest[stop] != '"')
            return new(DatumKind.String, LongString(isJson, isPattern), []);
        lines.Skip(stop + 1);
        return Text(DatumKind.String, rest[..stop]);
    }

    private string LongString(bool isJson, bool isPattern)
    {
        var line = lines.Line;
        for (_text.Clear(); lines.Peek != '"';)
        {
            var stop = lines.Rest.IndexOfAny((byte)'"', (byte)'\\');
            if (_text.Length > LineReader.LineMax)
                throw lines.Malformed($"a string is longer than {LineReader.LineMax >> 20} MiB", line);
            if (stop < 0)
            {
                _text.Append(Encoding.UTF8.GetString(lines.Rest)).Append('\n');
                if (isJson || !lines.Next())
                {
                    throw lines.Malformed(
                        $"the {(isJson ? "line" : "file")} ends inside the string that began on line {line}");
                }

                continue;
            }

            _text.Append(Encoding.UTF8.GetString(lines.Rest[..stop]));
            lines.Skip(stop);
            if (lines.Peek == '\\')
                _text.Append(Escape(isPattern));
        }

        lines.Skip();
        var text = _text.ToString();
        for (int at = 0, length; at < text.Length; at += length)
        {
            if (Rune.DecodeFromUtf16(text.AsSpan(at), out _, out length) != OperationStatus.Done)
                throw lines.Malformed("a string has half of a surrogate pair");
        }

        return text;
    }

    private char Escape(bool isPattern)
    {
        lines.Skip();
        if (isPattern && lines.Peek is not ('"' or '\\'))
            return '\\';
        if (lines.Rest is [(byte)'u', _, _, _, _, ..] code
            && ushort.TryParse(code[1..5], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var unit))
        {
            lines.Skip(5);
            return (char)unit;
        }

        var known = "ntrbf\"\\/".IndexOf((char)lines.Peek, StringComparison.Ordinal);
        if (known < 0)
            throw lines.Malformed("a string has an unknown escape after a backslash");
        lines.Skip();
        return "\n\t\r\b\f\"\\/"[known];
    }
}
