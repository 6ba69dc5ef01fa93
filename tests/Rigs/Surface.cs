using System.CommandLine;
using System.Net;
using System.Reflection;
using System.Text.RegularExpressions;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Server;
using RaftKv.Sim.Commands;
using RaftKv.Storage;

namespace RaftKv.Rigs;

/// <summary>The names that scripts, settings files and dashboards depend on, as today's code has them.</summary>
internal static partial class Surface
{
    /// <summary>Each program, with its commands and the class of its exit codes.</summary>
    public static IEnumerable<(string Name, RootCommand Root, Type ExitCodes)> Programs =>
    [
        ("raftkv", NodeCommandLine.CreateRoot(), typeof(RaftKv.Node.Commands.ExitCode)),
        ("raftkv-sim", SimCommandLine.CreateRoot(), typeof(RaftKv.Sim.Commands.ExitCode)),
        ("historychecker", HistoryChecker.Commands.CommandLine.CreateRoot(), typeof(HistoryChecker.Commands.ExitCode)),
    ];

    /// <summary>One line for each name. It begins with the kind of the name.</summary>
    public static async Task<SortedSet<string>> ListAsync()
    {
        var (pages, ofPlainNode) = await ReadHttpPortAsync();
        var (_, ofShards) = await ReadHttpPortAsync(shards: 1);
        var metrics = ofPlainNode + ofShards;
        return new SortedSet<string>(
            [
                .. Programs.SelectMany(program => Describe(program.Name, program.Root, [])),
                .. Programs.SelectMany(program => program.ExitCodes.GetFields(BindingFlags.Public | BindingFlags.Static)
                    .Select(code => $"exit {program.Name} {code.GetRawConstantValue()} {code.Name}")),
                .. NodeOptionsLoader.All.SelectMany(option => (NodeOptionsLoader.Values(option) ?? [])
                    .Select(value => $"option {option.Name} {value}").Append($"option {option.Name}")),
                .. Variables().Select(name => $"variable {name}"),
                .. pages.Select(path => $"route http GET {path}"),
                .. (await ReadEtcdRoutesAsync()).Select(route => $"route etcd {route}"),
                .. MetricType().Matches(metrics).Select(type => $"metric {type.Groups[1].Value}"),
                .. MetricWithLabels().Matches(metrics).Select(sample => $"metric {sample.Value}")
                    .Where(line => !line.Contains($"\"{Release.Version}\"", StringComparison.Ordinal)),
            ],
            StringComparer.Ordinal);
    }

    /// <summary>The environment variables that the source names. Each option of a node is one, too.</summary>
    public static IEnumerable<string> Variables() => Repository.Sources
        .Where(file => file.StartsWith("src/", StringComparison.Ordinal))
        .SelectMany(file => Variable().Matches(Repository.Read(file)))
        .Select(name => name.Groups[1].Value).Distinct().Order(StringComparer.Ordinal);

    /// <summary>The paths of a running node's HTTP port, and the text of its metrics.</summary>
    public static async Task<(string[] Pages, string Metrics)> ReadHttpPortAsync(int shards = 0)
    {
        var node = new LocalNode
        {
            HttpPort = LoopbackPorts.First(1),
            Configure = options =>
            {
                options.Shards = shards;
                options.EtcdPort = shards > 0 ? 0 : options.EtcdPort;
            },
        };
        await node.InitializeAsync();
        try
        {
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{node.HttpPort}") };
            using var absent = await http.GetAsync(new Uri("/absent", UriKind.Relative));
            var pages = (await absent.Content.ReadAsStringAsync()).Split().Where(word => word.StartsWith('/'));
            return ([.. pages], await http.GetStringAsync(new Uri("/metrics", UriKind.Relative)));
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    /// <summary>The routes of a running etcd port.</summary>
    public static async Task<string[]> ReadEtcdRoutesAsync()
    {
        using var directory = new TemporaryDirectory();
        using var machine = new LocalMachine("node1", directory.Path);
        var port = LoopbackPorts.First(2);
        var self = new Member(new NodeId(1), $"127.0.0.1:{port}", MemberRole.Voter);
        var options = new KvServerOptions
        {
            ClusterId = "raftkv",
            Address = self.Address,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions { Id = self.Id },
                FirstStart = FirstStart.Founds(new Configuration([self])),
            },
        };
        var api = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Loopback, port + 1), Metrics = () => "" };
        var server = await machine.RunAsync(platform => KvServer.StartAsync(options, platform));
        var etcd = await machine.RunAsync(platform => EtcdServer.StartAsync(server, options, platform, api));
        await etcd.StopAsync();
        await machine.RunAsync(_ =>
        {
            server.Dispose();
            return Task.FromResult(true);
        });
        return [.. etcd.Routes];
    }

    private static IEnumerable<string> Describe(string path, Command command, Option[] inherited)
    {
        Option[] options = [.. inherited, .. command.Options];
        return
        [
            $"command {path}",
            .. command.Arguments.Select((_, index) => $"argument {path} {index + 1}"),
            .. options.SelectMany(option => option.Aliases.Prepend(option.Name))
                .Where(name => name is not ("-?" or "/?" or "-h" or "/h")).Select(name => $"flag {path} {name}"),
            .. command.Subcommands.SelectMany(inner => inner.Aliases.Prepend(inner.Name).SelectMany(
                name => Describe($"{path} {name}", inner, [.. options.Where(option => option.Recursive)]))),
        ];
    }

    [GeneratedRegex("\"((?:RAFTKV|OTEL|XDG)_[A-Z_]*[A-Z])\"")]
    private static partial Regex Variable();

    [GeneratedRegex(@"^# TYPE (\w+ \w+)$", RegexOptions.Multiline)]
    private static partial Regex MetricType();

    [GeneratedRegex(@"^\w+(?<!_bucket)\{.*\}", RegexOptions.Multiline)]
    private static partial Regex MetricWithLabels();
}
