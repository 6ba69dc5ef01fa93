using System.ComponentModel;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftKv.Client;
using RaftKv.Hosting;
using RaftKv.Hosting.Nodes;

namespace RaftKv.Extensions;

/// <summary>
/// The section of the configuration that a program has given to a server. Sources that are added later still change it,
/// so it is read only when the host starts.
/// </summary>
internal sealed partial class ServerSection(IConfiguration configuration)
{
    private static readonly PropertyInfo[] _settings = typeof(ServerHostOptions).GetProperties();

    private readonly string? _registeredDirectory = configuration[nameof(ServerHostOptions.DataDirectory)];

    /// <summary>The path of the section; <see langword="null"/> if it is a whole configuration.</summary>
    public string? Path => (configuration as IConfigurationSection)?.Path;

    public string ClusterId => configuration[nameof(ServerHostOptions.ClusterId)] ?? RaftKvClient.DefaultClusterId;

    /// <summary>Reads the settings as they are now. One that is null keeps its default.</summary>
    /// <remarks>The framework's binder would lose the setters in a native program.</remarks>
    /// <exception cref="OptionsValidationException">A setting is unknown, or has another type.</exception>
    public ServerHostOptions Read()
    {
        var options = new ServerHostOptions();
        string[] problems = [.. configuration.GetChildren().Select(given => Bind(options, given)).OfType<string>()];
        return problems.Length == 0 ? options : throw Refusal(problems);
    }

    /// <summary>Whether the section has a value for a setting.</summary>
    public bool Has(string setting) => !string.IsNullOrEmpty(configuration[setting]);

    /// <summary>The full name of a setting, for messages.</summary>
    public string NameOf(string setting) => configuration.GetSection(setting).Path;

    /// <summary>The exception joins the problems with semicolons, so only the last one keeps its full stop.</summary>
    public OptionsValidationException Refusal(params string[] problems) => new(
        Path ?? Options.DefaultName, typeof(ServerHostOptions),
        [.. problems[..^1].Select(problem => problem.TrimEnd('.')), problems[^1]]);

    /// <summary>Names the wrong settings, or else the whole section if it has none at all.</summary>
    public OptionsValidationException Refusal(IEnumerable<SettingProblem> problems) => configuration.GetChildren().Any()
        ? Refusal([.. problems.Select(problem => $"{NameOf(problem.Setting)}: {problem.Text}")])
        : Refusal(
            $"{(Path is null ? "The configuration" : $"The section '{Path}'")} is missing or empty. A server needs Id, "
            + "Members and DataDirectory.");

    /// <summary>Until 0.11.0, the value at the registration counted. The program's data may still be there.</summary>
    public void WarnIfMoved(string directory, ILogger log)
    {
        if (!string.IsNullOrEmpty(_registeredDirectory) && _registeredDirectory != directory)
            LogMoved(log, NameOf(nameof(ServerHostOptions.DataDirectory)), _registeredDirectory, directory);
    }

    [LoggerMessage(
        LogLevel.Warning,
        "{Setting} was {Registered} when the server was registered, and is {Directory} now. The server uses the second "
        + "directory. If this program has run with RaftKv 0.11.0 or older, its data is in the first",
        EventName = "ChangedDirectory")]
    private static partial void LogMoved(ILogger logger, string setting, string registered, string directory);

    /// <returns>The problem; <see langword="null"/> if there is none.</returns>
    private static string? Bind(ServerHostOptions options, IConfigurationSection given)
    {
        var setting = Array.Find(_settings, each => each.Name.Equals(given.Key, StringComparison.OrdinalIgnoreCase));
        switch (setting?.Name)
        {
            case null:
                return $"'{given.Path}' is no setting of a server. The settings are "
                    + $"{string.Join(", ", _settings.Select(each => each.Name).Order())}.";
            case nameof(ServerHostOptions.Members):
                foreach (var member in given.GetChildren())
                    options.Members[member.Key] = member.Value ?? "";
                return string.IsNullOrEmpty(given.Value)
                    ? null
                    : $"{given.Path} must have an address for each id, such as {given.Path}:1=host:7001.";
            case nameof(ServerHostOptions.Permissions):
                // An empty section admits no client, unlike a missing one.
                options.Permissions = given;
                return null;
            default:
                return BindValue(options, setting, given);
        }
    }

    private static string? BindValue(ServerHostOptions options, PropertyInfo setting, IConfigurationSection given)
    {
        var type = setting.PropertyType;
        if (given.Value is null && given.GetChildren().Any())
            return $"{given.Path} must be a single value.";
        if (given.Value is null || (given.Value.Length == 0 && type != typeof(string)))
            return null;
        if (Parse(type, given.Value) is { } value)
        {
            setting.SetValue(options, value);
            return null;
        }

        var expected = type.IsEnum ? $"one of {string.Join(", ", Enum.GetNames(type))}"
            : type == typeof(bool) ? "true or false"
            : "a whole number";
        return $"{given.Path} must be {expected}, but is '{given.Value}'.";
    }

    private static object? Parse(Type type, string text)
    {
        if (type == typeof(string))
            return text;
        if (type.IsEnum)
            return EnumSetting.Parse(type, text);
        if (type == typeof(bool))
            return bool.TryParse(text, out var isOn) ? isOn : null;
        try
        {
            // This reads all spellings that the framework's binder reads, such as 0x400.
            return new Int32Converter().ConvertFromInvariantString(text);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
