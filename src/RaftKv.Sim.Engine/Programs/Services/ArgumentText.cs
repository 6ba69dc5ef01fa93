using System.Text.RegularExpressions;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The arguments of a program as one text, as options and schedules keep them. Blanks separate them, and quotes mean
/// nothing. In the text of a list, a NUL begins each argument instead, because no argument can contain one.
/// </summary>
internal static partial class ArgumentText
{
    public static string Of(IEnumerable<string> list) => string.Concat(list.Select(argument => $"\0{argument}"));

    public static string[] Words(string text) => text.StartsWith('\0')
        ? text[1..].Split('\0')
        : text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Warns about each text that is split inside quotes.</summary>
    public static IEnumerable<string> Warnings(ProgramOptions options) =>
        from text in options.Servers.SelectMany(TextsOf)
            .Append(options.ClientArguments).OfType<string>().Distinct()
        where !text.StartsWith('\0') && Quoted().Matches(text).Any(quoted => quoted.ValueSpan.Contains(' '))
        select $"Warning: these arguments are split at every blank, also inside quotes: {text}\n"
            + "To keep blanks in an argument, give a list in a .json file: \"arguments\": [\"--name\", \"a b\"].";

    private static string?[] TextsOf(ServiceOptions service) =>
    [
        service.Arguments, service.Setup, service.Previous?.Arguments, service.Previous?.Migration,
        service.Previous?.PreviousMigration?.Arguments,
    ];

    [GeneratedRegex("\"[^\"]*\"|'[^']*'")]
    private static partial Regex Quoted();
}
