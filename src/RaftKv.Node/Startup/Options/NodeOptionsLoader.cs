using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using RaftKv.Hosting.Nodes;

namespace RaftKv.Node.Startup;

/// <summary>
/// Reads <see cref="NodeOptions"/>. Flags override the environment, which overrides the file. Every error names the
/// option and the source of its value.
/// </summary>
internal static class NodeOptionsLoader
{
    /// <summary>All options. <see cref="NodeOptions"/> documents them.</summary>
    public static IReadOnlyList<PropertyInfo> All { get; } = InOrderOfHelp();

    /// <summary>The flag of an option: <c>--data-directory</c> for DataDirectory.</summary>
    public static string Flag(PropertyInfo option) => "-" + string.Concat(
        option.Name.Select(letter => char.IsUpper(letter) ? $"-{char.ToLowerInvariant(letter)}" : $"{letter}"));

    /// <summary>The possible values of an option; <see langword="null"/> if there are too many to list.</summary>
    public static IReadOnlyList<string>? Values(PropertyInfo option) => option.PropertyType switch
    {
        { IsEnum: true } names => Enum.GetNames(names),
        var type when type == typeof(bool) => ["true", "false"],
        _ => null,
    };

    /// <summary>Reads and checks the options.</summary>
    /// <param name="file">A JSON file; <see langword="null"/>: none.</param>
    /// <param name="flags">Values by option name, with <c>Members:1</c> for the address of member 1.</param>
    /// <param name="warn">Is told of settings that have no effect.</param>
    /// <exception cref="UsageException">The file cannot be read, or an option is unknown or invalid.</exception>
    public static NodeOptions Load(string? file, Dictionary<string, string?> flags, Action<string>? warn = null)
    {
        Setting[] given =
        [
            .. file is null ? [] : SettingsFile.Read(file, $"--config {file}", $"file {Path.GetFileName(file)}"),
            .. Variables.ForNodes(),
            .. flags.Select(flag => new Setting(flag.Key, flag.Value, "command line")),
        ];
        Setting[] settings = [.. given, .. Variables.FromClients(given, warn ?? (_ => { }))];
        var options = Bind(settings);
        var problems = Problems(options, name => Origin(settings, name));
        var invalid = options.Problems().Select(problem => problem.Setting);
        if (file is null && invalid.Any(name => !settings.Any(setting => setting.IsOf(name))))
            problems.Add("No --config FILE is given.");
        return problems.Count == 0 ? options : throw new UsageException(problems);
    }

    /// <summary>The options as a file that <see cref="Load"/> reads.</summary>
    public static string ToJson(NodeOptions options)
    {
        var file = new JsonObject();
        foreach (var option in All)
        {
            file[option.Name] = option.GetValue(options) switch
            {
                int number => number,
                bool isOn => isOn,
                Dictionary<string, string> entries => new JsonObject(
                    entries.Select(entry => KeyValuePair.Create<string, JsonNode?>(entry.Key, entry.Value))),
                var text => $"{text}",
            };
        }

        return file.ToJsonString(new JsonSerializerOptions { WriteIndented = true });
    }

    /// <summary>Reads a file like <see cref="Load"/>, but without the environment. It may be incomplete.</summary>
    /// <exception cref="UsageException">The file cannot be read, or an option is unknown.</exception>
    public static NodeOptions FromJson(string file) => Bind([.. SettingsFile.Read(file, file, $"file {file}")]);

    /// <summary>Checks options that <see cref="FromJson"/> has read.</summary>
    /// <exception cref="UsageException">An option is invalid.</exception>
    public static void Check(NodeOptions options, string file)
    {
        if (Problems(options, _ => $" (file {file})") is { Count: > 0 } problems)
            throw new UsageException(problems);
    }

    /// <summary>The ports and logs come before the tuning of Raft and of the store, which few users need.</summary>
    private static PropertyInfo[] InOrderOfHelp()
    {
        var all = typeof(NodeOptions).GetProperties();
        var shared = Array.FindAll(all, option => option.DeclaringType == typeof(ServerSettings));
        var tuning = Array.FindIndex(shared, option => option.Name == nameof(NodeOptions.ElectionTimeoutMs));
        return [.. shared[..tuning], .. all.Except(shared), .. shared[tuning..]];
    }

    /// <summary>Converts the settings. A later one overrides an earlier one.</summary>
    private static NodeOptions Bind(Setting[] settings)
    {
        var options = new NodeOptions();
        var inForce = settings.GroupBy(setting => setting.Key, StringComparer.OrdinalIgnoreCase)
            .Select(Enumerable.Last);
        string[] problems = [.. inForce.Select(setting => Bind(options, setting)).OfType<string>().Distinct()];
        return problems.Length == 0 ? options : throw new UsageException(problems);
    }

    /// <summary>Binds one setting at a time, so that a problem has an origin.</summary>
    /// <returns>The problem; <see langword="null"/> if there is none.</returns>
    private static string? Bind(NodeOptions options, Setting setting)
    {
        if (All.FirstOrDefault(each => setting.IsOf(each.Name)) is not { } option)
            return $"{setting.Option} is not an option ({setting.Origin})."
                + Spelling.Advice(setting.Option, All.Select(each => each.Name));
        var problem = SettingsText.IsDamaged(setting.Value) ? "is not UTF-8"
            : setting.Value is "" && option.PropertyType.IsValueType ? "is empty"
            : SettingValue.ProblemOf(option, setting.Entry, setting.Value);
        if (problem is not null)
            return $"{option.Name} {problem} ({setting.Origin}).";
        if (setting.Value is { } value)
            new ConfigurationBuilder().AddInMemoryCollection([new(setting.Key, value)]).Build().Bind(options);
        return null;
    }

    private static List<string> Problems(NodeOptions options, Func<string, string> originOf)
    {
        var problems = options.Problems()
            .Select(problem => $"{problem.Setting}: {problem.Text.TrimEnd('.')}{originOf(problem.Setting)}.")
            .ToList();
        if (problems.Count == 0 && Mismatch(options) is { } mismatch)
            problems.Add(mismatch);
        return problems;
    }

    /// <summary>Checks the options together, as the library does. Each has passed its own check before.</summary>
    private static string? Mismatch(NodeOptions options)
    {
        try
        {
            options.ToServerOptions().Validate();
            return null;
        }
        catch (ArgumentException exception)
        {
            return exception.Message;
        }
    }

    private static string Origin(Setting[] settings, string name) =>
        Array.FindLast(settings, setting => setting.IsOf(name)) is { } last ? $" ({last.Origin})" : " (not set)";
}
