using System.CommandLine;
using System.Globalization;
using RaftKv.Client;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using static RaftKv.RepositoryTests.Documents.Reference.Markdown;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Describes commands with the texts of their help.</summary>
internal static class CommandTables
{
    /// <summary>A section for each command below <paramref name="parent"/>.</summary>
    public static string Below(string path, Command parent) => string.Concat(
        from command in parent.Subcommands
        where !command.Hidden
        select Describe($"{path} {command.Name}", command) + Below($"{path} {command.Name}", command));

    public static IEnumerable<Option> AllOptions(Command command) =>
        command.Options.Concat(command.Subcommands.SelectMany(AllOptions));

    private static string Describe(string path, Command command)
    {
        var options = command.Options.Where(option => !option.Hidden).ToArray();
        var nodeFlags = NodeOptionsLoader.All.Select(NodeOptionsLoader.Flag).ToHashSet();
        var takesNodeOptions = options.Any(option => option.Name == "--data-directory");
        var isInherited = command.Subcommands.Count > 0 && options.Length > 0 && options.All(flag => flag.Recursive);
        var rows = command.Arguments.Where(argument => argument.Description is not null)
            .Select(argument => new[] { Code(Usage(argument)), "", Text(argument.Description) })
            .Concat(options.Where(option => !(takesNodeOptions && nodeFlags.Contains(option.Name)))
                .Select(option => new[] { Code(Usage(option)), Default(option), Text(option.Description) }));
        return $"### {string.Join(' ', command.Arguments.Select(Usage).Prepend(path))}\n\n{Text(command.Description)}"
            + (takesNodeOptions ? " It takes the [options of a node](#options-of-a-node)." : "")
            + (isInherited ? " Its commands take these options, too." : "")
            + $"\n\n{Table(["", "default", "meaning"], rows)}";
    }

    private static string Usage(Argument argument)
    {
        var name = (argument.HelpName ?? argument.Name).ToUpperInvariant().Trim('[', ']')
            + (argument.Arity.MaximumNumberOfValues > 1 ? "…" : "");
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{name}]" : name;
    }

    private static string Usage(Option option) =>
        string.Join(", ", option.Aliases.Order(StringComparer.Ordinal).Prepend(option.Name))
        + (option.ValueType == typeof(bool) ? "" : $" {option.HelpName ?? Values(option)}");

    private static string Values(Option option) =>
        (Nullable.GetUnderlyingType(option.ValueType) ?? option.ValueType) is { IsEnum: true } type
            ? string.Join('|', Enum.GetNames(type))
            : option.Name.TrimStart('-').ToUpperInvariant();

    /// <summary>The default, in words if it depends on the machine or the environment.</summary>
    private static string Default(Option option) => option switch
    {
        { Required: true } => "required",
        { HasDefaultValue: false } => "",
        _ when option.Description?.Contains("Default: ", StringComparison.Ordinal) == true => "",
        { Name: "--cluster-id" } => RaftKvClient.DefaultClusterId,
        { Name: "--endpoints" } => $"127.0.0.1:{ClientOptions.FirstPort} and the next two ports",
        _ when option.Description?.Contains("Overrides RAFTKV_", StringComparison.Ordinal) == true => "",
        _ => option.GetDefaultValue() switch
        {
            null or false => "",
            int.MaxValue => "no limit",
            var value => Text(Convert.ToString(value, CultureInfo.InvariantCulture)),
        },
    };
}
