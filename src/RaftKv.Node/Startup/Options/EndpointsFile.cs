using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>
/// The <c>test.conf</c> of KVstorageBaseRaft, with lines such as <c>node0ip=127.0.0.1</c> and <c>node0port=7001</c>. As
/// in that project, a reader skips comments and other settings, and the first line with a name counts.
/// </summary>
internal static partial class EndpointsFile
{
    private const string Example = "node0ip=127.0.0.1 and node0port=7001";

    /// <summary>Returns the addresses, in the order of their numbers.</summary>
    /// <exception cref="UsageException">The file cannot be read, names no node, or has a mistake.</exception>
    public static IReadOnlyList<string> Read(string file)
    {
        RequireName(file);
        try
        {
            var settings = ReadLines(file).Where(line => NodePrefix().IsMatch(line.Text)).Select(Parse);
            var nodes = settings.GroupBy(setting => setting.Node).OrderBy(node => node.Key);
            string[] addresses = [.. nodes.Select(AddressOf).Distinct()];
            return addresses.Length > 0
                ? addresses
                : throw new FormatException($"it names no node. It needs lines such as {Example}.");
        }
        catch (Exception problem) when (problem is FormatException or IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"{file}: {problem.Message}");
        }
    }

    /// <summary>Creates the file, or replaces one of the same kind.</summary>
    /// <exception cref="UsageException">The file is of another kind.</exception>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static void Write(string file, IEnumerable<string> addresses)
    {
        RequireReplaceable(file);
        var text = new StringBuilder();
        foreach (var (node, (host, port)) in addresses.Select(HostPort.Parse).Index())
            text.Append(CultureInfo.InvariantCulture, $"node{node}ip={host}\nnode{node}port={port}\n");
        File.WriteAllText(file, text.ToString());
    }

    /// <summary>Throws unless the file is absent, is empty, or has no other settings than those of nodes.</summary>
    /// <exception cref="UsageException">The file is of another kind.</exception>
    public static void RequireReplaceable(string file)
    {
        RequireName(file);
        if (File.Exists(file) && !IsEmpty(file) && !HasOnlyNodes(file))
            throw new UsageException(
                $"{file} has other content than lines such as {Example}, and stays as it is. Name another file.");
    }

    private static void RequireName(string file)
    {
        if (file.Length == 0 || Directory.Exists(file))
            throw new UsageException($"--endpoints-file needs the name of a file, but has '{file}'.");
    }

    /// <summary>A pipe or a terminal counts as empty. Reading it would block.</summary>
    private static bool IsEmpty(string file)
    {
        using var stream = File.OpenRead(file);
        return !stream.CanSeek || stream.Length == 0;
    }

    private static bool HasOnlyNodes(string file)
    {
        try
        {
            return ReadLines(file).ToList() is [_, ..] lines && lines.TrueForAll(line => NodeLine().IsMatch(line.Text));
        }
        catch (FormatException)
        {
            return false;
        }
    }

    /// <summary>Reads the lines that have more than a comment.</summary>
    private static IEnumerable<Line> ReadLines(string file) => SettingsText.Read(file)
        .Split(["\r\n", "\r", "\n"], StringSplitOptions.None)
        .Select((text, index) => new Line(index + 1, text.Split('#')[0].Trim())).Where(line => line.Text.Length > 0);

    private static NodeSetting Parse(Line line)
    {
        if (NodeLine().Match(line.Text) is not { Success: true, Groups: var parts })
            throw new FormatException($"line {line.Number} is '{line.Text}', but must look like {Example}.");
        var node = int.Parse(parts["node"].ValueSpan, CultureInfo.InvariantCulture);
        return new NodeSetting(node, parts["name"].Value.ToLowerInvariant(), parts["value"].Value.Trim('"', '\''));
    }

    private static string AddressOf(IGrouping<int, NodeSetting> node)
    {
        var host = ValueOf("ip");
        var port = ValueOf("port");
        var needsBrackets = Uri.CheckHostName(host) == UriHostNameType.IPv6 && !host.StartsWith('[');
        return HostPort.ParseRemote(needsBrackets ? $"[{host}]:{port}" : $"{host}:{port}").ToString();

        string ValueOf(string name) => node.FirstOrDefault(setting => setting.Name == name)?.Value
            ?? throw new FormatException($"node{node.Key}{name} is missing.");
    }

    [GeneratedRegex(@"^node\d+(ip|port)", RegexOptions.IgnoreCase)]
    private static partial Regex NodePrefix();

    [GeneratedRegex(@"^node(?<node>[0-9]{1,9})(?<name>ip|port)\s*=\s*(?<value>\S+)$", RegexOptions.IgnoreCase)]
    private static partial Regex NodeLine();

    private sealed record Line(int Number, string Text);

    private sealed record NodeSetting(int Node, string Name, string Value);
}
