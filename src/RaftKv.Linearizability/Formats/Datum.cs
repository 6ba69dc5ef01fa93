using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;

namespace RaftKv.Linearizability.Formats;

internal enum DatumKind : byte
{
    Nil,

    /// <summary>A whole number with 64 bits, written in the plainest way.</summary>
    Integer,

    /// <summary>Any other number of JSON, as it was written.</summary>
    JsonNumber,

    /// <summary>A symbol, true, false, a character, or any other number of EDN, as it was written.</summary>
    Symbol,

    /// <summary>A keyword. The text has no colon.</summary>
    Keyword,
    String,

    /// <summary>A vector, a list or an array.</summary>
    Vector,
    Set,

    /// <summary>A map or an object. Keys and values alternate in the items.</summary>
    Map,

    /// <summary>A tag as the text, and its value as the only item.</summary>
    Tagged,
}

/// <summary>A value of EDN or JSON.</summary>
internal sealed partial class Datum(DatumKind kind, string text, Datum[] items, long number = 0)
{
    public static readonly Datum Nil = new(DatumKind.Nil, "", []);

    public DatumKind Kind => kind;

    public string Text => text;

    public Datum[] Items => items;

    /// <summary>The value of a <see cref="DatumKind.Integer"/>.</summary>
    public long Number => number;

    public bool IsNil => kind == DatumKind.Nil;

    public bool IsPair => kind == DatumKind.Vector && items.Length == 2;

    /// <summary>The text of a keyword without its colon, also if it is written as a string; otherwise null.</summary>
    public string? Name => kind is DatumKind.Keyword or DatumKind.String or DatumKind.Symbol
        ? text.StartsWith(':') ? text[1..] : text
        : null;

    /// <summary>The value of a whole number with 64 bits, however it is written; otherwise null.</summary>
    public long? Whole => kind == DatumKind.Integer ? number
        : kind is DatumKind.JsonNumber or DatumKind.Symbol
            && long.TryParse(Canonical(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var whole)
            ? whole
            : null;

    /// <summary>Writes a string as EDN.</summary>
    public static string Quoted(string text) => $"\"{text.Replace("\\", "\\\\").Replace("\"", "\\\"")
        .Replace("\n", "\\n").Replace("\t", "\\t").Replace("\r", "\\r")}\"";

    /// <summary>The value as EDN. Two values have the same text if and only if they are equal.</summary>
    /// <exception cref="FormatException">It is not defined which values are equal to this one.</exception>
    public string Canonical() => kind switch
    {
        DatumKind.Nil => "nil",
        DatumKind.Integer => number.ToString(CultureInfo.InvariantCulture),
        DatumKind.JsonNumber => Exact(text),
        DatumKind.Symbol => Symbol(text),
        DatumKind.Keyword => ":" + text,
        DatumKind.String => Quoted(text),
        DatumKind.Vector => $"[{string.Join(' ', items.Select(item => item.Canonical()))}]",
        DatumKind.Set => $"#{{{Sorted(items.Select(item => item.Canonical()))}}}",
        DatumKind.Map => $"{{{Sorted(items.Chunk(2).Select(pair => $"{pair[0].Canonical()} {pair[1].Canonical()}"))}}}",
        _ when text == "#uuid" && Guid.TryParse(items[0].Text, out var id) => $"#uuid \"{id}\"",
        _ when text == "#inst" && DateTimeOffset.TryParse(
            items[0].Text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) =>
            $"#inst \"{time.UtcDateTime:O}\"",
        _ => $"{text} {items[0].Canonical()}",
    };

    /// <summary>The value for a message: short, and in one line.</summary>
    public override string ToString() => kind switch
    {
        DatumKind.Vector => $"a vector of {items.Length}",
        DatumKind.Set => "a set",
        DatumKind.Map => "a map",
        DatumKind.Nil or DatumKind.Integer => Canonical(),
        _ when text.Length > 40 => $"a text of {text.Length} characters",
        DatumKind.String or DatumKind.Keyword => Canonical(),
        _ => text,
    };

    private static string Sorted(IEnumerable<string> all) => string.Join(' ', all.Order(StringComparer.Ordinal));

    // EDN has three kinds of numbers, and numbers of different kinds are never equal: 1, 1.0 and 1M.
    private static string Symbol(string text)
    {
        if (text is ['\\', 'u', _, _, _, _] or "##NaN")
            throw new FormatException($"{text} cannot be compared with other values");
        if (text is not ([>= '0' and <= '9', ..] or ['+' or '-', >= '0' and <= '9', ..]))
            return text;
        if (!NumberPattern().IsMatch(text))
            throw new FormatException($"{text[..Math.Min(text.Length, 40)]} is not a number of EDN");
        if (text[^1] == 'M')
            return Exact(text[..^1]) + "M";
        if (text.AsSpan().IndexOfAny(".eE") < 0)
            return Exact(text.TrimEnd('N'));
        var real = (double.Parse(text, CultureInfo.InvariantCulture) + 0.0).ToString("R", CultureInfo.InvariantCulture);
        return real.AsSpan().IndexOfAny(".E") < 0 ? real + ".0" : real;
    }

    /// <summary>One spelling for each decimal number, without rounding.</summary>
    private static string Exact(string text)
    {
        var parts = text.Length <= 1_000 ? NumberPattern().Match(text).Groups : throw new FormatException(
            "a number has more than 1,000 digits");
        var all = (parts["whole"].Value + parts["fraction"].Value).TrimStart('0');
        var digits = all.TrimEnd('0');
        var scale = all.Length - digits.Length - parts["fraction"].Length
            + (parts["exponent"].Success ? BigInteger.Parse(parts["exponent"].Value, CultureInfo.InvariantCulture) : 0);
        return digits.Length == 0 ? "0" : (text[0] == '-' ? "-" : "") + (
            scale >= 0 && scale < 40 ? digits + new string('0', (int)scale)
            : scale < 0 && -scale < digits.Length ? digits.Insert(digits.Length + (int)scale, ".")
            : string.Create(CultureInfo.InvariantCulture, $"{digits}e{scale}"));
    }

    [GeneratedRegex(@"^[-+]?(?<whole>0|[1-9][0-9]*)(N|(\.(?<fraction>[0-9]*))?([eE](?<exponent>[-+]?[0-9]+))?M?)$")]
    private static partial Regex NumberPattern();
}
