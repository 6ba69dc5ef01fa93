using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using static RaftKv.RepositoryTests.Documents.Reference.Markdown;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Writes docs/reference/commands.md from the code.</summary>
internal static partial class ReferencePage
{
    public const string RewriteVariable = "RAFTKV_REWRITE_REFERENCE";
    public const string RewriteCommand = $"{RewriteVariable}=1 dotnet test tests/Repository --filter ReferenceTests";

    /// <summary>The meanings of the names that have no description in the code. The names come from the code.</summary>
    private static readonly Dictionary<string, string> _meanings = new()
    {
        ["OTEL_EXPORTER_OTLP_ENDPOINT"] = "The collector for [traces](../operate/traces.md).",
        ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "`grpc` or `http/protobuf`.",
        ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = "The whole URL for traces. It overrides the general endpoint.",
        ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"] = "Overrides the general protocol.",
        ["OTEL_EXPORTER_OTLP_HEADERS"] = "Headers for the collector, as `name=value,name=value`.",
        ["OTEL_EXPORTER_OTLP_TIMEOUT"] = "The timeout of an export, in milliseconds.",
        ["OTEL_EXPORTER_OTLP_TRACES_HEADERS"] = "Overrides the general headers.",
        ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT"] = "Overrides the general timeout.",
        ["OTEL_TRACES_SAMPLER"] = "[Which requests are traced](../operate/traces.md#trace-only-some-requests).",
        ["OTEL_TRACES_SAMPLER_ARG"] = "The share of the requests for a sampler with a ratio, from 0 to 1.",
        ["OTEL_TRACES_EXPORTER"] = "No traces are sent if it is set and does not name `otlp`.",
        ["RAFTKV_IGNORE_FREE_SPACE"] = "With `1`, a node ignores the free space that its file system reports.",
        ["RAFTKV_SIM_CACHE"] = "The folder for the simulator's copies of the .NET runtime.",
        ["XDG_CACHE_HOME"] = "Without `RAFTKV_SIM_CACHE`, the copies go to `raftkv-sim` in this folder.",
        ["/"] = "A status page for browsers: all nodes, and the load and last events of this one.",
        ["/status"] = "The data of that page, as JSON.",
        ["/livez"] = "200 while the node's loop answers. Use it to restart a process that hangs.",
        ["/readyz"] = "200 while the node can serve; otherwise 503. A line for each [check](health.md#health-checks).",
        ["/health"] = "The checks of `/readyz`, in etcd's format. Every alarm fails it, too.",
        ["/metrics"] = "The [metrics](#metrics), for Prometheus.",
        ["Good"] = "Success.",
        ["Failed"] = "An operation failed, a key is absent, or a node stopped because of a fault.",
        ["NoAnswer"] = "`get`, `cas` or `txn` has got no answer.",
        ["Usage"] = "Wrong usage, options or input. A retry does not help.",
        ["Violation"] = "A property is violated, or the simulator failed.",
        ["WrongUsage"] = "Wrong usage, or a file that cannot be used.",
        ["Undecided"] = "Undecided: a limit ended the check.",
        ["Linearizable"] = "The history is linearizable, or the command succeeded.",
        ["Illegal"] = "The history is not linearizable.",
        ["BadInput"] = "Wrong usage, or a file that cannot be read.",
    };

    public static async Task<string> WriteAsync()
    {
        var (pages, metrics) = ((await Surface.ReadHttpPortAsync()).Pages, await SampledMetrics.ReadAsync());
        var etcdRoutes = await Surface.ReadEtcdRoutesAsync();
        var programs = Surface.Programs.Select(program =>
            $"## {program.Name}\n\n{ExitCodes(program.ExitCodes)}{CommandTables.Below(program.Name, program.Root)}");
        return $"""
            # Reference

            Commands and exit codes of [raftkv](#raftkv), [raftkv-sim](#raftkv-sim) and
            [historychecker](#historychecker); [options of a node](#options-of-a-node), [flags of
            etcd](#flags-of-etcd), [environment variables](#environment-variables), [limits](#limits),
            [HTTP routes](#http-routes) and [metrics](#metrics).

            A test writes this page from the code: `{RewriteCommand}`.

            {string.Concat(programs)}## Options of a node

            Each option is a name in the file of `--config`, an environment variable (`RAFTKV_MaxSessions`) and a flag.
            A flag overrides the environment, and the environment overrides the file. `RAFTKV_MaxSessions` may also be
            spelled `RAFTKV_MAX_SESSIONS`. Clients take `RAFTKV_CLUSTER_ID`, `RAFTKV_CACERT`, `RAFTKV_CERT` and
            `RAFTKV_KEY` from the environment. A node also reads these variables, but its own options win.

            {NodeOptionTable()}## Flags of etcd

            [`raftkv etcd`](../operate/etcd-flags.md) takes these. Each has a variable, too,
            such as `ETCD_DATA_DIR`.

            {EtcdFlagTable(FlagUse.Used, "meaning")}These have no effect, and are logged:

            {EtcdFlagTable(FlagUse.Logged, "reason")}These are refused, unless they have their default:

            {EtcdFlagTable(FlagUse.Refused, "reason")}## Environment variables

            {Variables()}## Limits

            A program that hosts a node or a Clerk can change these settings. `raftkv serve` and `raftkv etcd` have
            [options](#options-of-a-node) for some of them, and compute three themselves: `MaxConnections` from the
            [heap and the file handles](limits.md#limits-of-connections), `MaxBufferedBytes` from the
            [heap](limits.md#where-the-memory-goes), and `StallTimeout` from the
            [election timeout](limits.md#timeouts). For the other settings, they use the defaults.

            {LimitTables.Adjustable()}These are fixed:

            {LimitTables.Fixed()}## HTTP routes

            At `HttpPort`:

            {Table(["GET", "answer"], pages.Select(path => new[] { Code(path), Meaning(path) }))}At `EtcdPort`:

            {EtcdRoutes(etcdRoutes)}## Metrics

            Names that begin with `etcd_` are those of etcd, so its alerts work. Counters begin at 0 when the process
            starts, and indexes at the newest snapshot.

            {Metrics(metrics).TrimEnd()}

            """.ReplaceLineEndings("\n");
    }

    private static string Meaning(string name) => _meanings.GetValueOrDefault(name)
        ?? throw new KeyNotFoundException($"Describe '{name}' in {nameof(ReferencePage)}.{nameof(_meanings)}.");

    private static string ExitCodes(Type codes) => Table(
        ["exit code", "meaning"],
        codes.GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(code => new[] { $"{code.GetRawConstantValue()}", Meaning(code.Name) }));

    private static string NodeOptionTable() => Table(
        ["option", "flag", "default", "values", "meaning"],
        from option in NodeOptionsLoader.All
        let value = option.GetValue(new NodeOptions())
        let range = option.GetCustomAttribute<RangeAttribute>()
        select new[]
        {
            Code(option.Name),
            Code(value is IConvertible ? NodeOptionsLoader.Flag(option) : "--member"),
            value is bool isOn ? (isOn ? "true" : "false")
                : (value as IConvertible)?.ToString(CultureInfo.InvariantCulture) ?? "",
            range is null
                ? string.Join(", ", NodeOptionsLoader.Values(option) ?? [])
                : $"{range.Minimum} to {range.Maximum}",
            Text(option.GetCustomAttribute<DescriptionAttribute>()!.Description),
        });

    private static string EtcdFlagTable(FlagUse use, string text) => Table(
        ["flags and defaults", text],
        from flag in EtcdFlags.All
        where flag.Use == use
        group Code($"--{flag.Name}{(flag.Default.Length > 0 ? $"={flag.Default}" : "")}") by flag.Text into names
        select new[] { string.Join(", ", names), Text(names.Key) });

    private static string Variables()
    {
        var options = Surface.Programs.SelectMany(program => CommandTables.AllOptions(program.Root)).ToArray();
        return Table(
            ["variable", "meaning"],
            from name in Surface.Variables()
            let flag = options.FirstOrDefault(option =>
                option.Description?.Contains($"Overrides {name}.", StringComparison.Ordinal) == true)
            select new[] { Code(name), flag is null ? Meaning(name) : $"The default of `{flag.Name}`." });
    }

    private static string EtcdRoutes(string[] routes) => Table(
        ["call", "below", "names"],
        from route in routes.Order(StringComparer.Ordinal)
        let parts = route.Split(' ')
        let end = parts[1].LastIndexOf('/') + 1
        group Code(parts[1][end..]) by (Call: parts[0], Folder: parts[1][..end]) into names
        select new[] { names.Key.Call, Code(names.Key.Folder), string.Join(", ", names) });

    private static string Metrics(string text) => Table(
        ["metric", "type", "labels", "meaning"],
        from family in Family().Matches(text)
        let name = family.Groups["name"].Value
        let labels = Label().Matches(family.Groups["samples"].Value).Select(label => label.Value)
            .Distinct().Where(label => label != "le").Select(Code)
        select new[]
        {
            Code(name), family.Groups["type"].Value, string.Join(", ", labels), Text(family.Groups["help"].Value),
        });

    [GeneratedRegex(@"# HELP (?<name>\w+) (?<help>.*)\n# TYPE \w+ (?<type>\w+)\n(?<samples>[^#]*)")]
    private static partial Regex Family();

    [GeneratedRegex("\\w+(?==\")")]
    private static partial Regex Label();
}
