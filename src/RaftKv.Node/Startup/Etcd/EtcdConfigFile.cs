using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace RaftKv.Node.Startup;

/// <summary>
/// Reads etcd's configuration file. It is YAML, and has the names of the flags, but a section for each port's TLS.
/// </summary>
internal static class EtcdConfigFile
{
    private const int MaxBytes = 64 * 1024;

    /// <summary>The parser follows the nesting by recursion. etcd's file has three levels.</summary>
    private const int MaxDepth = 8;

    /// <summary>The settings in a file. Those without a value are left out.</summary>
    /// <exception cref="UsageException">The file cannot be read, or has an unknown name.</exception>
    public static IEnumerable<(EtcdFlag Flag, string Value, string Origin)> Read(string file)
    {
        foreach (var (key, value) in Entries(Load(file), file))
        {
            var isSection = key is "client-transport-security" or "peer-transport-security";
            foreach (var (name, node) in isSection ? Entries(value, file) : [(key, value)])
            {
                var origin = $"{name} in line {node.Start.Line} of {file}";
                var flag = EtcdFlags.Find(isSection ? FlagOf(key, name) : name) ?? throw new UsageException(
                    $"{origin} is no setting of etcd.{Spelling.Advice(name, EtcdFlags.All.Select(each => each.Name))}");
                if (TextOf(node, origin) is { Length: > 0 } text)
                    yield return (flag, AsFlag(flag.Type, text), origin);
            }
        }
    }

    private static YamlNode Load(string file)
    {
        try
        {
            using var reader = File.OpenText(file);
            var letters = new char[MaxBytes + 1];
            var text = new string(letters, 0, reader.ReadBlock(letters));
            if (text.Length > MaxBytes || IsTooDeep(text))
                throw new UsageException($"{file} has more than {MaxBytes} characters or {MaxDepth} levels.");
            var yaml = new YamlStream();
            yaml.Load(new StringReader(text));
            return yaml.Documents is [var first, ..]
                ? first.RootNode
                : throw new UsageException($"{file} has no settings.");
        }
        catch (YamlException problem)
        {
            throw new UsageException($"Line {problem.Start.Line} of {file} is not valid YAML: {problem.Message}");
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or InvalidOperationException or ArgumentException)
        {
            throw new UsageException($"--config-file {file} cannot be read: {failure.Message}");
        }
    }

    private static bool IsTooDeep(string text)
    {
        var (parser, depth) = (new Parser(new StringReader(text)), 0);
        while (depth <= MaxDepth && parser.MoveNext())
            depth += parser.Current!.NestingIncrease;
        return depth > MaxDepth;
    }

    private static IEnumerable<(string Name, YamlNode Value)> Entries(YamlNode node, string file) => node switch
    {
        YamlMappingNode entries when entries.Children.Keys.All(key => key is YamlScalarNode) =>
            entries.Children.Select(entry => ($"{entry.Key}", entry.Value)),
        _ when IsNull(node) => [],
        _ => throw new UsageException($"Line {node.Start.Line} of {file} must begin lines of the form `name: value`."),
    };

    private static string FlagOf(string section, string name) => (section[0] == 'p', name) switch
    {
        (true, "allowed-cn" or "allowed-hostname") => $"peer-cert-{name}",
        (true, _) => $"peer-{name}",
        (false, "allowed-cn" or "allowed-hostname") => "client-cert-allowed-hostname",
        _ => name,
    };

    private static bool IsNull(YamlNode node) =>
        node is YamlScalarNode { Style: ScalarStyle.Plain, Value: null or "" or "~" or "null" or "Null" or "NULL" };

    private static string TextOf(YamlNode node, string origin) => node switch
    {
        _ when IsNull(node) => "",
        YamlScalarNode one => one.Value ?? "",
        YamlSequenceNode list when list.All(item => item is YamlScalarNode) => string.Join(',', list.Children),
        _ => throw new UsageException($"{origin} must be a value or a list of values."),
    };

    /// <summary>etcd reads YAML 1.1, with more words for booleans. Its durations are nanoseconds.</summary>
    private static string AsFlag(GoType type, string text) => (type, text.ToUpperInvariant()) switch
    {
        (GoType.Bool, "YES" or "Y" or "ON") => "true",
        (GoType.Bool, "NO" or "N" or "OFF") => "false",
        (GoType.Duration, _) when text.All(char.IsAsciiDigit) => $"{text}ns",
        _ => text,
    };
}
