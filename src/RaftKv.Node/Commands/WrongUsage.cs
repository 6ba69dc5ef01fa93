using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>
/// Describes mistakes on the command line. A misspelled option or command is named once, with the one that was probably
/// meant. The parser would also complain about every word after it.
/// </summary>
internal static class WrongUsage
{
    /// <summary>One line for each mistake; none if the command can run.</summary>
    public static IEnumerable<string> Describe(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var name = Path(command) is { Length: > 0 } path ? $"`{path}`" : "this program";
        var isParsed = parsed.Action is not ParseErrorAction;
        // Another action than the command's own shows the help or the version.
        if (isParsed && parsed.Action != command.Action)
            return [];
        if (StrayFlags.Find(parsed, Options(command)).ToArray() is [_, ..] stray)
            return stray.Select(each => $"{each.Flag} is not an option of {name}.{each.Advice}")
                .Append("If it is data, put `--` before it, and all options before that.");
        if (isParsed)
            return parsed.Tokens.Where(token => SettingsText.IsDamaged(token.Value))
                .Select(token => $"'{token.Value}' is not UTF-8.");
        var unknown = parsed.Tokens.Where(token => token.Type == TokenType.Argument && IsOption(token.Value)
            && (parsed.UnmatchedTokens.Contains(token.Value)
                || Spelling.Similar(token.Value, Options(command)) is not null))
            .Select(token => token.Value).Distinct().ToArray();
        if (unknown.Length > 0)
            return unknown.Select(option => Options(command).Contains(option)
                ? $"Put {option} after {name}."
                : $"{option} is not an option of {name}.{Spelling.Advice(option, Options(command))}");
        return parsed.UnmatchedTokens is [var word, ..] && command.Subcommands.Count > 0
            ? [$"'{word}' is not a command of {name}.{CommandAdvice(word, command)}"]
            : parsed.Errors.Select(problem => problem.Message);
    }

    /// <summary>Whether the line is empty, or only names a group of commands such as <c>client</c>.</summary>
    public static bool LacksCommand(ParseResult parsed) =>
        parsed.CommandResult.Command.Action is null && parsed.Tokens.All(token => token.Type == TokenType.Command);

    /// <summary>Says how to get help about the command that was used.</summary>
    public static string HowToGetHelp(ParseResult parsed) => Path(parsed.CommandResult.Command) switch
    {
        "" => "Use --help to see the commands and their options.",
        // `etcd --help` would run the real etcd.
        "etcd" => "Use `raftkv etcd --help` to see its options.",
        var path => $"Use `{path} --help` to see its options.",
    };

    /// <summary>Names a similar command, or one that etcdctl has in another place or with a shorter name.</summary>
    private static string CommandAdvice(string word, Command parent)
    {
        if (Spelling.Advice(word, parent.Subcommands.Select(each => each.Name)) is { Length: > 0 } advice)
            return advice;
        var wanted = word == "list" ? $"{parent.Name}s" : word;
        var meant = Descendants(Ancestry(parent).Last())
            .Where(each => wanted.Length >= 3 && each.Name.StartsWith(wanted, StringComparison.Ordinal))
            .MinBy(each => each.Name.Length);
        return meant is null ? "" : $" Did you mean `{Path(meant)}`?";
    }

    private static IEnumerable<Command> Descendants(Command command) =>
        command.Subcommands.Concat(command.Subcommands.SelectMany(Descendants));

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
