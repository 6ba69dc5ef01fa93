using System.CommandLine;
using System.ComponentModel;
using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>The command-line flags for node options, shared by <c>serve</c>, <c>init</c> and <c>recover</c>.</summary>
internal sealed partial class NodeFlags
{
    /// <summary>A longer list of values would widen the first column of the whole help.</summary>
    private const int MostValuesBesideFlag = 2;

    private readonly Option<string?> _config = new("--config")
    {
        Description = "JSON file with options, such as LogLevel for --log-level. A variable such as RAFTKV_LOG_LEVEL "
            + "overrides the file, and a flag overrides both.",
        HelpName = "FILE",
    };

    private readonly Option<string[]> _member = new("--member")
    {
        Description = "Id and address of a member. Repeat the flag for each member.",
        HelpName = "ID=HOST:PORT",
    };

    private readonly Dictionary<string, Option<string?>> _flags = NodeOptionsLoader.All
        .Where(option => option.Name != nameof(NodeOptions.Members)).ToDictionary(option => option.Name, Flag);

    /// <summary>Adds a flag for each option to a command: the general flags first, then the command's own.</summary>
    public void AddTo(Command command, params Option[] own)
    {
        foreach (var option in (Option[])[_config, _member, .. own, .. _flags.Values])
            command.Add(option);
    }

    /// <summary>Reads the node's options from the command line, the environment and the file.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="derived">Options that other flags of the command have set.</param>
    /// <exception cref="UsageException">An option is unknown or invalid.</exception>
    public NodeOptions Load(ParseResult parsed, Dictionary<string, string?>? derived = null)
    {
        var set = _flags.Where(flag => parsed.GetValue(flag.Value) is not null)
            .ToDictionary(flag => flag.Key, flag => parsed.GetValue(flag.Value));
        foreach (var text in parsed.GetValue(_member) ?? [])
            AddMember(set, text);
        foreach (var (name, value) in derived ?? [])
            set[name] = value;
        return NodeOptionsLoader.Load(parsed.GetValue(_config), set, parsed.InvocationConfiguration.Error.WriteLine);
    }

    private static Option<string?> Flag(PropertyInfo option)
    {
        var inForce = Convert.ToString(option.GetValue(new NodeOptions()), CultureInfo.InvariantCulture);
        var byDefault = string.IsNullOrEmpty(inForce) || inForce == "0" ? "" : $" [default: {inForce}]";
        if (option.PropertyType == typeof(bool))
            byDefault = byDefault.ToLowerInvariant();
        // The spellings of the client commands.
        string[] aliases = option.Name switch
        {
            nameof(NodeOptions.ClusterId) => ["--cluster"],
            nameof(NodeOptions.CaFile) => ["--cacert"],
            nameof(NodeOptions.CertFile) => ["--cert"],
            nameof(NodeOptions.KeyFile) => ["--key"],
            _ => [],
        };
        var description = option.GetCustomAttribute<DescriptionAttribute>()!.Description;
        description = OptionName().Replace(description, name => FlagOf(name.Value));
        if (NodeOptionsLoader.Values(option) is { Count: > MostValuesBesideFlag } values)
            description += $" One of {string.Join(", ", values)}.";
        return new Option<string?>(NodeOptionsLoader.Flag(option), aliases)
        {
            Description = description + byDefault,
            HelpName = Placeholder(option),
        };
    }

    /// <summary>The flag for a name of the JSON file. Any other word stays.</summary>
    private static string FlagOf(string name)
    {
        if (name == nameof(NodeOptions.Members))
            return "--member";
        var option = NodeOptionsLoader.All.FirstOrDefault(each => each.Name == name);
        return option is null ? name : NodeOptionsLoader.Flag(option);
    }

    private static string Placeholder(PropertyInfo option) => option.Name switch
    {
        _ when NodeOptionsLoader.Values(option) is { Count: <= MostValuesBesideFlag } values =>
            string.Join('|', values),
        _ when option.PropertyType == typeof(int) => "N",
        var name when name.EndsWith("File", StringComparison.Ordinal) => "FILE",
        var name when name.EndsWith("Directory", StringComparison.Ordinal) => "DIR",
        var name when name.EndsWith("Address", StringComparison.Ordinal) => "ADDRESS",
        _ => "NAME",
    };

    // Other names of one word, such as Store, could be the first word of a sentence.
    [GeneratedRegex(@"\b(?:Members|(?:[A-Z][a-z]+){2,})\b")]
    private static partial Regex OptionName();

    private static void AddMember(Dictionary<string, string?> options, string text)
    {
        if (text.Split('=', 2) is not [var id, var address])
            throw new UsageException($"--member {text} is not of the form ID=HOST:PORT.");
        if (!options.TryAdd($"{nameof(NodeOptions.Members)}:{id}", address))
            throw new UsageException($"--member {text}: {id} has an address already.");
    }
}
