using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace RaftKv.Terminals;

/// <summary>
/// Help that ends with examples, and shows optional arguments of subcommands in brackets. The help of the library shows
/// them like required ones.
/// </summary>
internal sealed class CommandHelp(HelpAction help, string examples) : SynchronousCommandLineAction
{
    private const int MostExamples = 6;

    /// <summary>Defaults that stand for "none" and for "no limit".</summary>
    private static readonly string[] _emptyDefaults = [" []", $" [default: {int.MaxValue}]"];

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

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        var configuration = parseResult.InvocationConfiguration;
        var output = configuration.Output;
        using var written = new StringWriter();
        configuration.Output = written;
        var exitCode = help.Invoke(parseResult);
        configuration.Output = output;
        var labels = parseResult.CommandResult.Command.Subcommands.ToDictionary(Label, Corrected);
        var text = written.ToString().TrimEnd();
        foreach (var emptyDefault in _emptyDefaults)
            text = text.Replace(emptyDefault, "", StringComparison.Ordinal);
        foreach (var line in text.Split(Environment.NewLine))
        {
            var (label, corrected) = labels.FirstOrDefault(
                label => line.StartsWith($"  {label.Key}  ", StringComparison.Ordinal), new("", ""));
            output.WriteLine(label.Length > 0 ? $"  {corrected}{line[(2 + label.Length)..]}" : line);
        }

        output.WriteLine();
        WriteExamples(parseResult.CommandResult.Command, output);
        return exitCode;
    }

    private void WriteExamples(Command command, TextWriter output)
    {
        var path = Path(command);
        var own = examples.Split('\n')
            .Where(example => example.Split(' ').AsSpan(1).StartsWith(path)).Take(MostExamples).ToList();
        if (own.Count == 0)
            return;
        output.WriteLine("Examples:");
        foreach (var example in own)
            output.WriteLine($"  {example}");
        output.WriteLine();
    }

    private static string[] Path(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? [.. Path(parent), command.Name] : [];

    private static string Label(Command command) =>
        string.Join(' ', command.Arguments.Select(argument => $"<{argument.Name}>").Prepend(command.Name));

    /// <summary>The label with brackets. It has the same length, so the columns stay aligned.</summary>
    private static string Corrected(Command command) =>
        string.Join(' ', command.Arguments.Select(argument => argument.Arity.MinimumNumberOfValues == 0
            ? $"[{argument.Name}]"
            : $"<{argument.Name}>").Prepend(command.Name));
}
