using System.Text.RegularExpressions;

namespace RaftKv.Sim.Programs;

/// <summary>Reads a line of a console in the usual formats of .NET's logger, Serilog, NLog and log4net.</summary>
internal static partial class LogLine
{
    /// <summary>Returns whether a line has the level of an error or a higher one, or names an exception.</summary>
    public static bool IsError(string line) => Error().IsMatch(line) || IsFatal(line);

    public static bool IsFatal(string line) => Fatal().IsMatch(line);

    /// <summary>Returns whether a line may be the message or the exception of the entry above it.</summary>
    public static bool IsDetail(string line) => Detail().IsMatch(line);

    /// <summary>Returns whether an error tells of a timeout, or of a resource that is used up.</summary>
    public static bool SuggestsOverload(string text) => Overload().IsMatch(text);

    /// <summary>Returns whether a line has a code that is no part of a longer number or identifier.</summary>
    public static bool HasCode(string line, string code) => Number().Matches(line).Any(match => match.Value == code);

    /// <summary>Returns a text without the times, counts and identifiers in which its repetitions differ.</summary>
    public static string WithoutNumbers(string text) => Number().Replace(text, "#");

    [GeneratedRegex("""
        ^[^A-Za-z]*(?i:fail|error|fatal): | \b(ERR|ERROR)\b | "(@l|(?i:(log)?level))":\s?"(?i:error)"
        | Exception(:|\s\()
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.CultureInvariant)]
    private static partial Regex Error();

    /// <summary>Only a time may precede the level, because messages of PostgreSQL contain FATAL, too.</summary>
    [GeneratedRegex("""
        ^[\W\dTZ]*(crit:|FTL\b|FATAL[\s|\]]) | "(@l|(?i:(log)?level))":\s?"(?i:fatal|critical)"
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.CultureInvariant)]
    private static partial Regex Fatal();

    [GeneratedRegex("""
        timed?[\s-]?out | deadline | cancel | too\s?many | exhausted | overload | busy | unavailable | throttl
        | rate\s?limit | circuit | \b(429|503|504)\s\(
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Overload();

    [GeneratedRegex(@"^(\s|[\w.]+Exception\b)")]
    private static partial Regex Detail();

    [GeneratedRegex(@"\b[\w-]*\d[\w-]*", RegexOptions.CultureInvariant)]
    private static partial Regex Number();
}
