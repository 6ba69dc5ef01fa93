using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace RaftKv.Sim.Programs;

/// <summary>Turns a program's text into one short line of a trace, which cannot control a terminal.</summary>
internal static class OneLine
{
    private const int MaxLength = 400;

    public static string Of(ReadOnlySpan<byte> bytes) =>
        Of(Encoding.UTF8.GetString(bytes[..Math.Min(bytes.Length, 8 * MaxLength)]));

    public static string Of(string text)
    {
        var line = new StringBuilder();
        foreach (var rune in text.Trim().EnumerateRunes())
        {
            if (line.Length >= MaxLength)
                return $"{line}…";
            if (!Rune.IsWhiteSpace(rune))
                line.Append(Rune.IsControl(rune) || Rune.GetUnicodeCategory(rune) == UnicodeCategory.Format
                    ? $"\\u{rune.Value:x4}"
                    : $"{rune}");
            else if (line is not [.., ' '])
                line.Append(' ');
        }

        return $"{line}";
    }

    /// <summary>Returns text as it is, and the size of anything else.</summary>
    public static string OfValue(ReadOnlySpan<byte> bytes) => IsText(bytes) ? Of(bytes) : $"({bytes.Length} bytes)";

    public static bool IsText(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes)
        && !bytes.ContainsAnyInRange((byte)0, (byte)8) && !bytes.ContainsAnyInRange((byte)14, (byte)31);
}
