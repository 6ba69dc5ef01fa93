using System.Globalization;
using System.Text.RegularExpressions;
using YamlDotNet.Core;

namespace RaftKv.Node.Startup;

/// <summary>Reads etcd's configuration file, which is YAML or JSON.</summary>
/// <param name="file">The path of the file.</param>
/// <param name="set">Gets each setting that has a value: its flag, the value as the flag has it, and its place.</param>
/// <param name="warn">Gets the warnings.</param>
internal sealed partial class EtcdConfigFile(string file, Action<EtcdFlag, string, string> set, Action<string> warn)
{
    /// <summary>The flags by their paths in the file. Each also works by its own name, outside the sections.</summary>
    private static readonly Dictionary<string, EtcdFlag> _settings = ListSettings();

    private static readonly HashSet<string> _sections =
        [.. _settings.Keys.Where(path => path.Contains('/')).Select(path => path[..path.LastIndexOf('/')])];

    /// <summary>Finds a setting by its path, such as <c>socket-options/reuse-port</c>.</summary>
    public static EtcdFlag? Find(string path) => _settings.GetValueOrDefault(path);

    /// <exception cref="UsageException">The file cannot be read, or it is not safe to go on with it.</exception>
    public void Read() => ReadSection("", Load());

    private static Dictionary<string, EtcdFlag> ListSettings()
    {
        var settings = EtcdFlags.All.ToDictionary(flag => flag.Name);
        foreach (var flag in EtcdFlags.All)
        {
            AddSection("client-transport-security", "", flag);
            AddSection("peer-transport-security", "peer-", flag);
            AddSection("socket-options", "socket-", flag);
        }

        Add("client-transport-security/allowed-cn", "client-cert-allowed-cn");
        Add("client-transport-security/allowed-hostname", "client-cert-allowed-hostname");
        Add("client-transport-security/skip-client-san-verification", "peer-skip-client-san-verification");
        Add("peer-transport-security/allowed-cn", "peer-cert-allowed-cn");
        Add("peer-transport-security/allowed-hostname", "peer-cert-allowed-hostname");
        Add("experimental-snapshot-catch-up-entries", "experimental-snapshot-catchup-entries");
        Add("discovery-config/token", "discovery-token");
        foreach (var name in "endpoints request-timeout dial-timeout keepalive-time keepalive-timeout".Split(' '))
            Add($"discovery-config/client/{name}", $"discovery-{name}");
        foreach (var name in "cert key cacert insecure-transport insecure-skip-tls-verify".Split(' '))
            Add($"discovery-config/client/secure/{name}", $"discovery-{name}");
        Add("discovery-config/client/auth/username", "discovery-user");
        Add("discovery-config/client/auth/password", "discovery-password");
        return settings;

        void Add(string path, string flag) => settings[path] = settings[flag];

        void AddSection(string section, string prefix, EtcdFlag flag)
        {
            if (flag.Name.StartsWith(prefix, StringComparison.Ordinal))
                settings[$"{section}/{flag.Name[prefix.Length..]}"] = flag;
        }
    }

    /// <summary>etcd reads YAML 1.1, with more words for booleans. Its durations are nanoseconds.</summary>
    private static string AsFlag(GoType type, string text) => (type, text.ToUpperInvariant()) switch
    {
        (GoType.Bool, "YES" or "Y" or "ON") => "true",
        (GoType.Bool, "NO" or "N" or "OFF") => "false",
        (GoType.Number, _) when WholeNumber(text) is { } number => number,
        (GoType.Duration, _) when WholeNumber(text) is { } number => $"{number}ns",
        _ => text,
    };

    /// <summary>Helm writes large numbers with an exponent, and etcd accepts them if they are whole.</summary>
    private static string? WholeNumber(string text)
    {
        var invariant = CultureInfo.InvariantCulture;
        if (GoValues.Number(text) is { } whole)
            return whole.ToString(invariant);
        var isNumber = decimal.TryParse(text, NumberStyles.Float, invariant, out var number);
        return isNumber && decimal.IsInteger(number) ? number.ToString("0", invariant) : null;
    }

    private static string TextOf(YamlValue value, string origin)
    {
        if (value.Items is { } items && items.TrueForAll(item => item is { Items: null, Entries: null }))
            return string.Join(',', items.Select(item => item.Text));
        // A list may go on after a comma. Any other error about such a value would quote the next line.
        if (value is { RunsOn: true, Text: { } text } && RunOn().IsMatch(text))
            throw new UsageException($"{origin} goes on in the next line. Correct the indentation, or use quotes.");
        return value.Text ?? throw new UsageException($"{origin} must be a value or a list of values.");
    }

    [GeneratedRegex(@"[^,\s]\s+[^,\s]")]
    private static partial Regex RunOn();

    /// <summary>The names of TLS, of authentication and of directories.</summary>
    [GeneratedRegex("tls|ssl|cert|crl|cipher|secur|auth|passw|dir|(key|ca).?file", RegexOptions.IgnoreCase)]
    private static partial Regex Sensitive();

    /// <summary>A mapping with an anchor is there to be merged into the sections, where its names are judged.</summary>
    private static bool HasSensitiveName(YamlValue value) => value is { HasAnchor: false, Entries: { } entries }
        && entries.Where(entry => !entry.Value.IsEmpty)
            .Any(entry => Sensitive().IsMatch(entry.Key) || HasSensitiveName(entry.Value));

    /// <summary>The library reports a tab at the beginning of the mapping that contains it.</summary>
    private static long LineOf(YamlException problem, string text) => text.Split('\n')
        .Select((line, index) => (Number: index + 1L, HasTab: line.TrimStart(' ').StartsWith('\t')))
        .Where(line => line.HasTab && line.Number >= problem.Start.Line
            && problem.Message.Contains("tab", StringComparison.Ordinal))
        .Select(line => line.Number).FirstOrDefault(problem.Start.Line);

    private YamlValue Load()
    {
        var text = "";
        try
        {
            text = SettingsText.Read(file);
            return new YamlTree(text, key => warn($"{Origin(key.Value, key.Start.Line)} replaces an earlier line."))
                .Read();
        }
        catch (YamlException problem)
        {
            var line = LineOf(problem, text);
            throw new UsageException($"Line {line} of {file} is not valid YAML: {problem.Message}");
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or InvalidOperationException or ArgumentException
                or FormatException)
        {
            throw new UsageException($"--config-file {file} cannot be read: {failure.Message}");
        }
    }

    private string Origin(string name, long line) => $"{name} in line {line} of {file}";

    private void ReadSection(string prefix, YamlValue section)
    {
        if (section is { IsEmpty: false, Entries: null })
            throw new UsageException($"Line {section.Line} of {file} must begin lines of the form `name: value`.");
        foreach (var (name, value) in section.Entries ?? [])
        {
            // Go matches the names of JSON without regard to case.
            var path = prefix + name.ToLowerInvariant();
            var origin = Origin(name, value.Line);
            if (_sections.Contains(path))
                ReadSection($"{path}/", value);
            else if (Find(path) is not { } flag)
                Ignore(prefix, name, value);
            else if (!value.IsEmpty)
                set(flag, AsFlag(flag.Type, TextOf(value, origin)), origin);
        }
    }

    /// <summary>etcd ignores unknown names. But a typo must not leave a member unprotected or empty.</summary>
    private void Ignore(string prefix, string name, YamlValue value)
    {
        var siblings = _settings.Keys.Concat(_sections)
            .Where(path => path.StartsWith(prefix, StringComparison.Ordinal) && path.IndexOf('/', prefix.Length) < 0)
            .Select(path => path[prefix.Length..]);
        var similar = name.Length <= 100 ? Spelling.Similar(name.ToLowerInvariant(), siblings) : null;
        var advice = similar is null ? "" : $" Did you mean {similar}?";
        var problem = $"{Origin(name, value.Line)} is no setting of etcd";
        var isTemplate = value is { HasAnchor: true, Entries: not null } && similar is null;
        var isSensitive = Sensitive().IsMatch($"{prefix} {name} {similar}") || HasSensitiveName(value);
        if (isSensitive && !value.IsEmpty && !isTemplate)
            throw new UsageException(
                $"{problem}, but it resembles one of TLS, authentication or a directory. Correct or remove it."
                + advice);
        warn($"{problem}, and has no effect.{advice}");
    }
}
