using System.Buffers;
using System.Globalization;
using System.Text;

namespace RaftKv.Node.Commands;

/// <summary>
/// Escapes any bytes as one line of text, without loss: <c>\\</c>, <c>\t</c>, <c>\n</c>, <c>\r</c>, and <c>\xHH</c> for
/// the bytes of other control characters and of invalid UTF-8. <c>printf %b</c> decodes it.
/// </summary>
internal static class EscapedText
{
    /// <summary>Escapes only the control characters of a message, so that it stays one line of a log.</summary>
    public static string ForLog(string message) => !message.Any(char.IsControl)
        ? message
        : string.Concat(message.Select(letter => char.IsControl(letter) ? Of($"{letter}") : $"{letter}"));

    /// <summary>Escapes the control characters in each line of a message, so that none commands the terminal.</summary>
    public static string ForConsole(string message) =>
        string.Join(Environment.NewLine, message.Split(["\r\n", "\n"], StringSplitOptions.None).Select(ForLog));

    public static string Of(string text) => Of(Encoding.UTF8.GetBytes(text));

    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        while (bytes.Length > 0)
        {
            var isText = Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done;
            if (isText && rune.Value is '\\' or '\t' or '\n' or '\r')
                text.Append('\\').Append(rune.Value switch { '\t' => 't', '\n' => 'n', '\r' => 'r', _ => '\\' });
            else if (isText && !Rune.IsControl(rune))
                text.Append(rune);
            else
                foreach (var value in bytes[..length])
                    text.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}");
            bytes = bytes[length..];
        }

        return text.ToString();
    }
}
