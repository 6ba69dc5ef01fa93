using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace RaftKv.Terminals;

/// <summary>The help of the library, followed by examples.</summary>
internal sealed class CommandHelp(HelpAction help, string examples) : SynchronousCommandLineAction
{
    private const int MostExamples = 6;

    /// <inheritdoc/>
    public override bool ClearsParseErrors => true;

    /// <summary>Installs this help for a command line.</summary>
    /// <param name="root">The commands.</param>
    /// <param name="examples">
    /// Whole command lines, the most common first. The help of a command shows the first few that use it.
    /// </param>
    public static void Replace(RootCommand root, string examples)
    {
        foreach (var option in root.Options.OfType<HelpOption>())
            option.Action = new CommandHelp((HelpAction)option.Action!, examples);
    }

    /// <summary>Translates <c>help COMMAND</c> and <c>version</c> into the options that do the same.</summary>
    public static string[] Translate(string[] arguments) => arguments switch
    {
        ["help", .. var command] => [.. command, "--help"],
        ["version"] => ["--version"],
        _ => arguments,
    };

    /// <summary>The words that select a command.</summary>
    public static string[] Path(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? [.. Path(parent), command.Name] : [];

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        var exitCode = help.Invoke(parseResult);
        var path = Path(parseResult.CommandResult.Command);
        var own = examples.Split('\n')
            .Where(example => example.Split(' ').AsSpan(1).StartsWith(path)).Take(MostExamples).ToList();
        if (own.Count == 0)
            return exitCode;
        var output = parseResult.InvocationConfiguration.Output;
        output.WriteLine("Examples:");
        foreach (var example in own)
            output.WriteLine($"  {example}");
        output.WriteLine();
        return exitCode;
    }
}
