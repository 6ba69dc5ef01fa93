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
        RightToLeftWords().Split(Visible(text)).Select(part => WebUtility.HtmlEncode(part))
            .Select((part, position) => position % 2 == 0 ? Underlined(part) : $"<bdi>{part}</bdi>"));

    /// <summary>The value of an attribute, or a title. Neither can have elements, so marks set the direction.</summary>
    public static string Attribute(string text) =>
        WebUtility.HtmlEncode(RightToLeftWords().Replace(Visible(text), "$1\u200E"));

    /// <summary>Keeps a text that has no escapes yet from looking as if it had.</summary>
    public static string Literal(string text) => FalseEscape().Replace(text, @"\x5C");

    private static string Underlined(string html) =>
        LikeLatin().Replace(html, found => $"<u class={KindOf(found)}>{found.Value}</u>");

    private static string KindOf(Match found) => found.Groups.Values.Last(group => group.Success).Name;

    private static string Visible(string text) => Invisible().Replace(
        text, found => char.ConvertToUtf32(found.Value, 0) switch
        {
            < 0x100 and var code => $@"\x{code:X2}",
            < 0x10000 and var code => $@"\u{code:X4}",
            var code => $@"\U{code:X8}",
        });

    /// <summary>Joiners and variation selectors count only within ASCII, because Persian and emoji need them.</summary>
    [GeneratedRegex(
        @"[\p{Cc}\p{Cf}\p{Z}\u034F\u115F\u1160\u17B4\u17B5\u2800\u3164\uFFA0-[ \u200C\u200D]]|\uDB40[\uDC00-\uDC7F]"
        + @"|(?<![^ -~])[\u200C\u200D\uFE00-\uFE0F](?![^ -~])")]
    private static partial Regex Invisible();

    /// <summary>Letters that may look like others. Escapes would make ordinary words unreadable.</summary>
    [GeneratedRegex(
        @"(?<decomposed>\p{L}[\u0300-\u036F]+)|(?<cyrillic>[\u0400-\u052F]+(?![\u0300-\u036F]))"
        + @"|(?<greek>[\u0370-\u03FF\u1F00-\u1FFF]+(?![\u0300-\u036F]))")]
    private static partial Regex LikeLatin();

    [GeneratedRegex(@"\\(?=[xuU][0-9A-F]{2})")]
    private static partial Regex FalseEscape();

    /// <summary>
    /// Without isolation, these words reverse the signs and numbers after them. The signs and numbers between them
    /// belong to the same key or value, unless a word or a sign of the page's sentence is among them.
    /// </summary>
    [GeneratedRegex($@"({RightToLeftLetter}(?:[^A-Za-z""=→\n]*{RightToLeftLetter})?)")]
    private static partial Regex RightToLeftWords();
}
