using System.CommandLine;
using System.CommandLine.Parsing;
using RaftKv.Terminals;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>Parses the arguments and runs the command.</summary>
internal static class CommandLine
{
    private const string Name = "historychecker";

    /// <summary>The examples of the help.</summary>
    public const string Examples = """
        historychecker check history.edn
        historychecker check store/ --budget 30s --json
        historychecker explain history.edn -o page.html
        historychecker generate bad.jsonl --operations 500 --fault Stale
        historychecker convert history.edn history.jsonl.gz
        historychecker score histories/expected.tsv
        historychecker check queue.edn --model unordered-queue --verify
        historychecker completion bash > ~/.historychecker.bash
        """;

    public static int Run(string[] arguments, TextWriter output, TextWriter error)
    {
        var root = CreateRoot();
        CommandHelp.Replace(root, Examples);
        var command = root.Parse(CommandHelp.Translate(arguments));
        if (arguments.Length > 0 && Mistake(command) is { } mistake)
        {
            var asked = command.CommandResult.Command;
            error.WriteLine($"{mistake} (try '{(asked is RootCommand ? Name : $"{Name} {asked.Name}")} --help')");
            return ExitCode.BadInput;
        }

        var exitCode = command.Invoke(new InvocationConfiguration { Output = output, Error = error });
        return command.Errors.Count > 0 ? ExitCode.BadInput : exitCode;
    }

    /// <summary>All commands, with their options.</summary>
    public static RootCommand CreateRoot()
    {
        return new RootCommand("Checks recorded histories for linearizability.")
        {
            CheckCommand.Create(),
            ExplainCommand.Create(),
            ScoreCommand.Create(),
            ConvertCommand.Create(),
            GenerateCommand.Create(),
            CompletionCommand.Create(Name),
        };
    }

    /// <summary>The first mistake in the arguments, or null.</summary>
    private static string? Mistake(ParseResult command)
    {
        // Everything after "--" is a file. Before it, a text that looks like an option was meant as one.
        var files = command.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens);
        var unknown = command.Tokens.Any(token => token.Type == TokenType.DoubleDash)
            ? null
            : files.Select(token => token.Value).Concat(command.UnmatchedTokens)
                .FirstOrDefault(text => text.Length > 1 && text[0] == '-');
        if (command.CommandResult.Command is RootCommand && command.UnmatchedTokens is [var first, ..])
            return $"unknown command '{first}': use check, explain, score, convert or generate";
        return unknown is not null
            ? $"unknown option '{unknown}' for {command.CommandResult.Command.Name}"
            : command.Errors.Count > 0 ? command.Errors[0].Message : null;
    }
}
