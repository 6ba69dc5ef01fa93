using System.CommandLine;
using System.CommandLine.Parsing;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>
/// Describes mistakes on the command line. A misspelled option or command is named once, with the one that was probably
/// meant. The parser would also complain about every word after it.
/// </summary>
internal static class WrongUsage
{
    /// <summary>One line for each mistake.</summary>
    public static IEnumerable<string> Describe(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var name = Path(command) is { Length: > 0 } path ? $"`{path}`" : "this program";
        var unknown = parsed.Tokens.Where(token => token.Type == TokenType.Argument && IsOption(token.Value)
            && (parsed.UnmatchedTokens.Contains(token.Value)
                || Spelling.Similar(token.Value, Options(command)) is not null))
            .Select(token => token.Value).Distinct().ToArray();
        if (unknown.Length > 0)
            return unknown.Select(
                option => $"{option} is not an option of {name}.{Spelling.Advice(option, Options(command))}");
        var commands = command.Subcommands.Select(each => each.Name).ToArray();
        return parsed.UnmatchedTokens is [var word, ..] && commands.Length > 0
            ? [$"'{word}' is not a command of {name}.{Spelling.Advice(word, commands)}"]
            : parsed.Errors.Select(problem => problem.Message);
    }

    /// <summary>Says how to get help about the command that was used.</summary>
    public static string HowToGetHelp(ParseResult parsed) => Path(parsed.CommandResult.Command) switch
    {
        "" => "Use --help to see the commands and their options.",
        // `etcd --help` would run the real etcd.
        "etcd" => "Use `raftkv etcd --help` to see its options.",
        var path => $"Use `{path} --help` to see its options.",
    };

    private static bool IsOption(string word) => word.StartsWith("--", StringComparison.Ordinal) && word.Length > 2;

    /// <summary>The words that select a command.</summary>
    private static string Path(Command command) => string.Join(
        ' ', Ancestry(command).Where(each => each is not RootCommand).Select(each => each.Name).Reverse());

    private static IEnumerable<Command> Ancestry(Command command)
    {
        for (var each = command; each is not null; each = each.Parents.OfType<Command>().FirstOrDefault())
            yield return each;
    }

    private static IEnumerable<string> Options(Command command) => Ancestry(command)
        .SelectMany(each => each.Options.Where(option => each == command || option.Recursive))
        .SelectMany(option => option.Aliases.Prepend(option.Name));
}
