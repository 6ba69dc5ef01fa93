using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.Text.RegularExpressions;

namespace RaftKv.Terminals;

/// <summary>
/// Help that ends with examples, and shows optional arguments of subcommands in brackets. The help of the library shows
/// them like required ones.
/// </summary>
internal sealed partial class CommandHelp(
    HelpAction help, string examples, Func<Command, IEnumerable<CommandHelp.Group>>? groupsOf)
    : SynchronousCommandLineAction
{
    private const int MostExamples = 6;

    /// <summary>The description and the usage.</summary>
    private const int SectionsBeforeLists = 2;

    /// <summary>Defaults that stand for "none" and for "no limit".</summary>
    private static readonly string[] _emptyDefaults = [" []", $" [default: {int.MaxValue}]"];

    /// <inheritdoc/>
    public override bool ClearsParseErrors => true;

    /// <summary>Installs this help for a command line.</summary>
    /// <param name="root">The commands.</param>
    /// <param name="examples">
    /// Whole command lines, the most common first. The help of a command shows the first few that use it.
    /// </param>
    /// <param name="groupsOf">Divides a command's long list of subcommands or options.</param>
    public static void Replace(RootCommand root, string examples, Func<Command, IEnumerable<Group>>? groupsOf = null)
    {
        foreach (var option in root.Options.OfType<HelpOption>())
            option.Action = new CommandHelp((HelpAction)option.Action!, examples, groupsOf);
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
        var groups = groupsOf?.Invoke(parseResult.CommandResult.Command) ?? [];
        foreach (var line in Grouped(text.ReplaceLineEndings("\n"), groups).Split('\n'))
        {
            var (label, corrected) = labels.FirstOrDefault(
                label => line.StartsWith($"  {label.Key}  ", StringComparison.Ordinal), new("", ""));
            output.WriteLine(label.Length > 0 ? $"  {corrected}{line[(2 + label.Length)..]}" : line);
        }

        output.WriteLine();
        WriteExamples(parseResult.CommandResult.Command, output);
        return exitCode;
    }

    /// <summary>Moves the rows that belong to a group under its heading, before the other options.</summary>
    private static string Grouped(string text, IEnumerable<Group> groups)
    {
        // A line that is indented further continues the row above it.
        var sections = text.Split("\n\n").Select(section => RowStart().Split(section).ToList()).ToList();
        var lists = sections.Skip(SectionsBeforeLists).ToList();
        var grouped = new List<List<string>>();
        foreach (var group in groups)
        {
            var rows = group.Prefixes.Split(' ')
                .SelectMany(prefix => lists.SelectMany(list => list.Skip(1)).Where(row => HasName(row, prefix)))
                .Distinct().ToList();
            lists.ForEach(list => list.RemoveAll(rows.Contains));
            grouped.Add([$"{group.Title}:", .. rows]);
        }

        var all = sections.Take(SectionsBeforeLists).Concat(grouped.Concat(lists).Where(list => list.Count > 1));
        return grouped.Count == 0 ? text : string.Join("\n\n", all.Select(rows => string.Join('\n', rows)));
    }

    private static bool HasName(string row, string prefix) =>
        row.TrimStart().Split("  ")[0].Split(", ").Any(name => name.StartsWith(prefix, StringComparison.Ordinal));

    [GeneratedRegex(@"\n(?=  [^\s<])")]
    private static partial Regex RowStart();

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

    /// <summary>A heading in the help.</summary>
    /// <param name="Title">Its text.</param>
    /// <param name="Prefixes">The beginnings of its commands' or options' names, separated by spaces.</param>
    internal sealed record Group(string Title, string Prefixes);
}
