using System.Text.RegularExpressions;

namespace RaftKv.Sim.Programs;

/// <summary>Compares the words of a script with a request, and chooses words that identify one.</summary>
internal static partial class RequestWords
{
    private const int MostCharacters = 60;

    /// <summary>Only whole words count. Otherwise "COMMIT" would fit each "BEGIN … READ COMMITTED".</summary>
    public static bool Contains(string request, string words)
    {
        for (var at = 0; (at = request.IndexOf(words, at, StringComparison.Ordinal)) >= 0; at++)
        {
            var end = at + words.Length;
            if (!(at > 0 && IsOneWord(request[at - 1], request[at]))
                && !(end < request.Length && IsOneWord(request[end - 1], request[end])))
                return true;
        }

        return false;
    }

    /// <summary>The beginning of a request's last statement, up to its first value; empty if it has no words.</summary>
    public static string Of(string request)
    {
        var statement = request.Replace("TLS: ", "", StringComparison.Ordinal);
        if (!HttpRequest().IsMatch(statement))
            statement = statement.Split("; ").LastOrDefault(each => each is [>= 'A' and <= 'z', ..]) ?? "";
        var words = BeforeValues().Match(statement).Value;
        if (words.Length > MostCharacters)
            words = words[..Math.Max(words.LastIndexOf(' ', MostCharacters), 0)];
        return words.TrimEnd(' ', '/', '=', ',');
    }

    private static bool IsOneWord(char left, char right) => char.IsLetterOrDigit(left) && char.IsLetterOrDigit(right);

    [GeneratedRegex("^[A-Z]+ /")]
    private static partial Regex HttpRequest();

    /// <summary>A word with a digit is often an identifier, unless it is the version of an API.</summary>
    [GeneratedRegex("""^(?:v\d\b|[A-Za-z_]+(?![\w-]*\d)\b|[ /.,*="-])*""")]
    private static partial Regex BeforeValues();
}
