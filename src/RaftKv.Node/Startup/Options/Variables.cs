using System.Collections;
using RaftKv.Hosting.Disk;

namespace RaftKv.Node.Startup;

/// <summary>
/// The environment variables that begin with <c>RAFTKV_</c>. A node's option has two spellings:
/// <c>RAFTKV_DataDirectory</c> and <c>RAFTKV_DATA_DIRECTORY</c>.
/// </summary>
internal static class Variables
{
    public const string Endpoints = "RAFTKV_ENDPOINTS";
    public const string ClusterId = "RAFTKV_CLUSTER_ID";
    public const string CaFile = "RAFTKV_CACERT";
    public const string CertFile = "RAFTKV_CERT";
    public const string KeyFile = "RAFTKV_KEY";
    public const string User = "RAFTKV_USER";

    private const string Prefix = "RAFTKV_";

    private static readonly string[] _ofClients = [Endpoints, ClusterId, CaFile, CertFile, KeyFile, User];

    private static readonly (string Variable, string Option)[] _tls =
    [
        (CaFile, nameof(NodeOptions.CaFile)), (CertFile, nameof(NodeOptions.CertFile)),
        (KeyFile, nameof(NodeOptions.KeyFile)),
    ];

    /// <summary>The value of a variable; <see langword="null"/> if it is absent or empty.</summary>
    public static string? Read(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>
    /// The settings of a node. An unknown name in mixed case is among them, so that the node refuses it. One in
    /// capitals may be meant for another program.
    /// </summary>
    public static IEnumerable<Setting> ForNodes() =>
        from variable in All()
        let parts = Parts(variable.Name)
        let option = OptionOf(parts[0])
        let isExact = !parts[0].Contains('_', StringComparison.Ordinal)
        where option is null ? variable.Name.Any(char.IsLower) : isExact || variable.Value.Length > 0
        orderby isExact
        select new Setting(
            string.Join(':', [option ?? parts[0], .. parts[1..]]), variable.Value, $"environment {variable.Name}");

    /// <summary>
    /// The settings that a node takes from the variables of clients. They only fill gaps: a shell may have them for
    /// its client commands, and must still be able to start a node with another name or certificate.
    /// </summary>
    /// <param name="given">All other settings.</param>
    /// <param name="warn">Is told of each variable that has no effect.</param>
    public static IEnumerable<Setting> FromClients(IReadOnlyList<Setting> given, Action<string> warn)
    {
        var hasTls = _tls.All(file => (Given(file.Option)?.Value ?? Read(file.Variable)) is { Length: > 0 });
        foreach (var (variable, option) in _tls.Append((ClusterId, nameof(NodeOptions.ClusterId))))
        {
            if (Read(variable) is not { } value)
                continue;
            if (Given(option) is { } other)
            {
                if (other.Value != value)
                    warn($"The node ignores {variable}, because {option} is set ({other.Origin}).");
            }
            else if (hasTls || variable == ClusterId)
            {
                yield return new Setting(option, value, $"environment {variable}");
            }
            else
            {
                warn($"The node ignores {variable}, because TLS needs all of CaFile, CertFile and KeyFile.");
            }
        }

        Setting? Given(string option) => given.LastOrDefault(each => each.IsOf(option) && each.Value is not null);
    }

    /// <summary>A warning for each variable that no command reads.</summary>
    public static IEnumerable<string> Warnings() =>
        from variable in All()
        let name = Parts(variable.Name)[0]
        where OptionOf(name) is null && variable.Name != FreeSpace.IgnoreVariable
        select $"{variable.Name} is not a variable of this program."
            + (Suggest(name) is { } similar ? $" Did you mean {similar}?" : "");

    /// <summary>The variables, without those of clients and those that Kubernetes sets for a service.</summary>
    private static IEnumerable<(string Name, string Value)> All() => Environment.GetEnvironmentVariables()
        .Cast<DictionaryEntry>().Select(entry => (Name: $"{entry.Key}", Value: $"{entry.Value}"))
        .Where(variable => variable.Name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)
            && !_ofClients.Contains(variable.Name) && !variable.Value.StartsWith("tcp://", StringComparison.Ordinal))
        .OrderBy(variable => variable.Name, StringComparer.Ordinal);

    private static string[] Parts(string variable) =>
        variable[Prefix.Length..].Split(["__", ":"], StringSplitOptions.None);

    private static string? OptionOf(string name) =>
        NodeOptionsLoader.All.FirstOrDefault(option => Letters(option.Name) == Letters(name))?.Name;

    private static string Letters(string name) => name.Replace("_", "", StringComparison.Ordinal).ToUpperInvariant();

    private static string? Suggest(string name)
    {
        string[] known = [.. _ofClients, .. NodeOptionsLoader.All.Select(option => Prefix + option.Name)];
        var similar = Spelling.Similar(Letters(name), known.Select(each => Letters(each[Prefix.Length..])));
        return Array.Find(known, each => Letters(each[Prefix.Length..]) == similar);
    }
}
