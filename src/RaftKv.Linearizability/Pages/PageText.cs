using System.Net;
using System.Text.RegularExpressions;

namespace RaftKv.Linearizability.Pages;

/// <summary>
/// Turns a text with users' keys and values into HTML that shows them exactly. Its element must keep blanks. The
/// simulator's page-shared.js has the same rules.
/// </summary>
internal static partial class PageText
{
    private const string RightToLeftLetter =
        @"(?:[\u0590-\u08FF\uFB1D-\uFDFF\uFE70-\uFEFC]|[\uD802\uD803\uD83A\uD83B][\uDC00-\uDFFF])";

    /// <summary>The content of an element.</summary>
    public static string Content(string text) => string.Concat(
        RightToLeftWords().Split(Visible(text)).Select(WebUtility.HtmlEncode)
            .Select((part, position) => position % 2 == 0 ? part : $"<bdi>{part}</bdi>"));

    /// <summary>The value of an attribute, or a title. Neither can have elements, so marks set the direction.</summary>
    public static string Attribute(string text) =>
        WebUtility.HtmlEncode(RightToLeftWords().Replace(Visible(text), "$1\u200E"));

    private static string Visible(string text) => Invisible().Replace(
        text, found => (int)found.Value[0] is var code && code < 0x100 ? $@"\x{code:X2}" : $@"\u{code:X4}");

    /// <summary>The two joiners are left out, because they are part of Persian words and of emoji.</summary>
    [GeneratedRegex(@"[\p{Cc}\p{Cf}\p{Zl}\p{Zp}-[\u200C\u200D]]")]
    private static partial Regex Invisible();

    /// <summary>Without isolation, these words reverse the signs and numbers after them.</summary>
    [GeneratedRegex($@"({RightToLeftLetter}(?:[ \u200C\u200D]*{RightToLeftLetter})*)")]
    private static partial Regex RightToLeftWords();
}
