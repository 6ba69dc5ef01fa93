namespace RaftKv.Node.Startup;

/// <summary>The values of etcd's flags, from the command line and the environment, or from a file.</summary>
internal sealed class EtcdArguments
{
    private readonly Dictionary<EtcdFlag, (string Value, string Origin)> _given = [];
    private readonly List<string> _remarks = [];

    private EtcdArguments()
    {
    }

    /// <summary>Whether the user asks for the list of flags.</summary>
    public bool WantsHelp { get; private init; }

    /// <summary>Whether the values come from a configuration file.</summary>
    public bool AreFromFile { get; private init; }

    /// <summary>Lines for the log, about settings without effect. They have no values, which may be secret.</summary>
    public IEnumerable<string> Remarks => _given.Where(given => given.Key.Use == FlagUse.Logged)
        .Select(given => $"{given.Value.Origin} has no effect. {given.Key.Text}").Concat(_remarks);

    /// <summary>The value of a flag, or etcd's default.</summary>
    public string this[string name] => Given(name) ?? Flag(name).Default;

    /// <summary>Reads the flags with Go's syntax, and then the variables or the file.</summary>
    /// <exception cref="UsageException">A flag is unknown, invalid or refused, or its variable is set, too.</exception>
    public static EtcdArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var parsed = new EtcdArguments();
        for (var rest = new Queue<string>(arguments); rest.TryDequeue(out var argument);)
        {
            if (argument is "-h" or "--h" or "-help" or "--help")
                return new EtcdArguments { WantsHelp = true };
            if (argument != "--" || rest.Count > 0)
                parsed.ReadFlag(argument, rest);
        }

        if (parsed.IsOn("version"))
            return parsed;
        if ((parsed.Given("config-file") ?? environment.GetValueOrDefault("ETCD_CONFIG_FILE")) is { Length: > 0 } file)
            parsed = FromFile(file);
        else
            parsed.ReadVariables(environment);
        string[] refused =
        [
            .. from given in parsed._given
               where given.Key.Use == FlagUse.Refused && !parsed.IsDefault(given.Key)
               select $"{given.Value.Origin} cannot be honoured. {given.Key.Text}",
        ];
        return refused.Length == 0 ? parsed : throw new UsageException(refused);
    }

    /// <summary>The value of a flag; <see langword="null"/> if the user has given none, or an empty one.</summary>
    public string? Given(string name) => _given.GetValueOrDefault(Flag(name)).Value is { Length: > 0 } value
        ? value
        : null;

    /// <summary>The value of a boolean flag.</summary>
    public bool IsOn(string name) => GoValues.Bool(this[name]) == true;

    /// <summary>The value of a numeric flag.</summary>
    /// <exception cref="UsageException">It is out of range.</exception>
    public long Number(string name, long least, long most) => GoValues.Number(this[name]) is { } value
        && value >= least && value <= most ? value : throw Invalid(name, $"must be from {least} to {most}");

    /// <summary>The value of a limit. Too high a value is lowered, because that only refuses requests.</summary>
    /// <exception cref="UsageException">It is not positive.</exception>
    public long Limit(string name, long most)
    {
        var value = Number(name, 1, long.MaxValue);
        if (value > most)
            Warn($"{Origin(name)} is lowered from {value} to {most}, which is the most that RaftKv can take.");
        return Math.Min(value, most);
    }

    /// <summary>Adds a line to <see cref="Remarks"/>.</summary>
    public void Warn(string remark) => _remarks.Add(remark);

    /// <summary>The items of a flag with commas, each once.</summary>
    public string[] Items(string name) =>
        [.. this[name].Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Distinct()];

    /// <summary>The error for the value of a flag.</summary>
    public UsageException Invalid(string name, string rule) =>
        new($"{Origin(name)} {rule}, but is '{this[name]}'.");

    private static EtcdFlag Flag(string name) =>
        EtcdFlags.Find(name) ?? throw new ArgumentException($"etcd has no flag {name}.", nameof(name));

    private static EtcdArguments FromFile(string file)
    {
        var parsed = new EtcdArguments { AreFromFile = true };
        parsed._remarks.Add($"Only {file} counts. As in etcd, other flags and ETCD_ variables are ignored.");
        new EtcdConfigFile(file, parsed.Set, parsed.Warn).Read();
        return parsed;
    }

    private string Origin(string name) => _given.GetValueOrDefault(Flag(name)).Origin ?? $"--{name}";

    private bool IsDefault(EtcdFlag flag) =>
        flag.Type == GoType.Bool ? !IsOn(flag.Name) : this[flag.Name] == flag.Default;

    private void ReadFlag(string argument, Queue<string> rest)
    {
        if (argument is not ['-', _, ..] or "--")
            throw new UsageException($"'{argument}' is not a flag. A boolean flag takes its value as --flag=false.");
        var parts = argument[(argument[1] == '-' ? 2 : 1)..].Split('=', 2);
        var flag = EtcdFlags.Find(parts[0]) ?? throw new UsageException(
            $"etcd has no flag --{parts[0]}.{Spelling.Advice(parts[0], [.. EtcdFlags.All.Select(each => each.Name)])}");
        var value = parts is [_, var attached] ? attached
            : flag.Type is GoType.Bool or GoType.Obsolete ? "true"
            : rest.TryDequeue(out var next) ? next
            : throw new UsageException($"--{flag.Name} needs a value.");
        Set(flag, value, $"--{flag.Name}");
    }

    private void ReadVariables(IReadOnlyDictionary<string, string> environment)
    {
        var flags = EtcdFlags.All.Where(flag => flag.Name != "version").ToDictionary(flag => flag.Variable);
        foreach (var (name, value) in environment.OrderBy(variable => variable.Key, StringComparer.Ordinal))
        {
            if (!name.StartsWith("ETCD_", StringComparison.Ordinal))
                continue;
            // Images and Kubernetes set such variables for other purposes.
            if (!flags.TryGetValue(name, out var flag))
                _remarks.Add($"{name} has no effect. etcd has no such flag.");
            else if (_given.ContainsKey(flag))
                throw new UsageException($"Both --{flag.Name} and {name} are set. As in etcd, give only one.");
            else if (value.Length > 0)
                Set(flag, value, name);
        }
    }

    private void Set(EtcdFlag flag, string value, string origin)
    {
        if (SettingsText.IsDamaged(value))
            throw new UsageException($"{origin} is not UTF-8.");
        if (GoValues.Expected(flag.Type, value) is { } expected)
            throw new UsageException($"{origin} must be {expected}, but is '{value}'.");
        _given[flag] = (value, origin);
    }
}
