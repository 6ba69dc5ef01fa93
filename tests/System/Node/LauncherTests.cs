using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using RaftKv.Linearizability;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class LauncherTests : IDisposable
{
    /// <summary>The time-out of clients in seconds. An election can take several seconds on a busy machine.</summary>
    private const string Patience = "120";

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(3);

    private string Endpoints => string.Join(',', Enumerable.Range(_port, 3).Select(port => $"127.0.0.1:{port}"));

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    public async Task A_cluster_survives_a_killed_leader_and_a_restart()
    {
        using (var launcher = Launch())
        {
            await launcher.PrintsAsync("ready after");
            Assert.Equal((0, "", ""), await ClientAsync("put", "greeting", "hello"));
            Assert.Equal((0, "", ""), await ClientAsync("append", "greeting", ", world"));
            Assert.Equal((0, "hello, world\n", ""), await ClientAsync("get", "greeting"));
            Assert.Equal((1, "", "The key 'nothing' is absent.\n"), await ClientAsync("get", "nothing"));
            Assert.Equal((0, "", ""), await ClientAsync("put", "at", "@/etc/hostname"));
            Assert.Equal((0, "@/etc/hostname\n", ""), await ClientAsync("get", "at"));
            await File.WriteAllBytesAsync(_directory.File("bytes"), [.. Enumerable.Repeat((byte)0xff, 500_000)]);
            Assert.Equal((0, "", ""), await ClientAsync("put", "bytes", "--value-file", _directory.File("bytes")));
            Assert.Equal((2, "", "The value of 'bytes' is not text. Use --raw.\n"), await ClientAsync("get", "bytes"));
            await ShowsBytesThatAreNoTextAsync();
            await TransfersAsync();
            await RefusesAMemberThatIsNotThereAsync();
            await RefusesBadInputAsync();
            await TellsTheStatusAsync();
            var (stranger, _, reason) = await ClientAsync("--cluster-id", "other", "put", "a", "b");
            Assert.Equal(2, stranger);
            Assert.Contains("does not belong to cluster 'other'", reason, StringComparison.Ordinal);
            await DemoRidesThroughAsync(launcher);
            Assert.Equal(0, await launcher.EndAsync());
            await NodesEndAsync("the nodes are stopped with their launcher", launcher);
        }

        using var again = Launch();
        await again.PrintsAsync("ready after");
        Assert.Equal((0, "hello, world\n", ""), await ClientAsync("get", "greeting"));
        again.Kill();
        await NodesEndAsync("the nodes follow their killed launcher", again);
    }

    [Fact]
    public async Task A_client_finds_the_cluster_by_its_data_directory()
    {
        using var launcher = Launch("--nodes", "1", "--cluster-id", "other");
        await launcher.PrintsAsync("ready after");
        string[] here = ["--data", _directory.Path, "--timeout", Patience];
        Assert.Equal((0, "", ""), await TypedAsync([.. here, "put", "greeting", "hello"]));
        Assert.Equal((0, "hello\n", ""), await TypedAsync([.. here, "get", "greeting"]));
    }

    [LinuxFact]
    public async Task Nodes_collect_garbage_in_small_steps_and_a_measured_client_does_not()
    {
        var settings = Path.ChangeExtension(typeof(NodeProcess).Assembly.Location, ".runtimeconfig.json");
        Assert.Contains("\"System.GC.Gen0MaxBudget\": 16777216", await File.ReadAllTextAsync(settings));
        using var launcher = Launch("--nodes", "1");
        await launcher.PrintsAsync("ready after");
        Assert.False(HasOwnSettings(launcher.Nodes[1]));
        using var bench = new ProgramProcess("bench", "--op", "put", "--seconds", "3", "--data", _directory.Path);
        await Eventually.HoldsAsync("bench has the runtime's own settings", () => HasOwnSettings(bench.Id));
        Assert.Equal(0, await bench.ExitCodeAsync());
        Assert.Contains("raftkv\tput\t1\t64\t", bench.Output, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task A_node_with_a_small_heap_collects_garbage_more_often()
    {
        using var member = new LoopbackMember("n1", _directory.Path);
        var heap = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{256 << 20:x}" };

        using var node = new ProgramProcess(heap, ["etcd", .. member.EtcdFlags([member])]);

        await node.PrintsAsync("ready to serve");
        var variables = await File.ReadAllTextAsync($"/proc/{node.Id}/environ");
        Assert.Contains("DOTNET_GCGen0MaxBudget=400000", variables, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_address_in_use_is_reported()
    {
        using var other = new TcpListener(IPAddress.Loopback, _port + 1);
        other.Start();
        using var launcher = Launch();
        Assert.Equal(1, await launcher.ExitCodeAsync());
        Assert.Contains($"127.0.0.1:{_port + 1}", launcher.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_launcher_serves_HTTP_and_reports_a_port_in_use()
    {
        using (var launcher = Launch("--nodes", "1", "--http-port", $"{_port + 1}"))
        {
            await launcher.PrintsAsync("ready after");
            Assert.Contains($"  http://127.0.0.1:{_port + 1}  ", launcher.Output, StringComparison.Ordinal);
            using var http = new HttpClient();
            Assert.Equal("[+]loop ok\n", await http.GetStringAsync(new Uri($"http://127.0.0.1:{_port + 1}/livez")));
        }

        using var other = new TcpListener(IPAddress.Loopback, _port + 1);
        other.Start();
        using var again = Launch();
        Assert.Equal(1, await again.ExitCodeAsync());
        var inUse = new SocketException((int)SocketError.AddressAlreadyInUse).Message;
        Assert.Contains(
            $"Cannot listen at 127.0.0.1:{_port + 1}: {inUse}. Give another --http-port.", again.Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_launcher_refuses_the_data_of_a_cluster_of_another_size()
    {
        await FoundAsync(1, 1);
        using var launcher = Launch("--nodes", "3");
        Assert.Equal(2, await launcher.ExitCodeAsync());
        Assert.Contains("holds a cluster of 1 nodes. Leave out --nodes", launcher.Output, StringComparison.Ordinal);
    }

    [UnixFact]
    public async Task The_launcher_starts_the_members_that_it_has_and_names_the_others()
    {
        foreach (var id in (int[])[1, 3])
            await FoundAsync(id, 3);
        using (var launcher = Launch())
        {
            await launcher.PrintsAsync("ready after");
            Assert.Equal([1, 3], launcher.Nodes.Keys.Order());
            Assert.Contains($"node2  127.0.0.1:{_port + 1}  is a member without a directory here", launcher.Output);
            Assert.Equal(0, await launcher.EndAsync());
            Assert.False(Directory.Exists(_directory.File("node2")));
        }

        Directory.Delete(_directory.File("node3"), recursive: true);
        using var small = Launch("--nodes", "1");
        Assert.Equal(2, await small.ExitCodeAsync());
        Assert.Contains("Leave out --nodes", small.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_launcher_refuses_to_change_the_port_of_an_existing_cluster()
    {
        await FoundAsync(1, 1);
        using var launcher = new ProgramProcess("cluster", "--data", _directory.Path, "--port", $"{_port + 1}");
        Assert.Equal(2, await launcher.ExitCodeAsync());
        Assert.Contains($"--port {_port + 1}: ", launcher.Output, StringComparison.Ordinal);
        Assert.Contains($"listens at 127.0.0.1:{_port}", launcher.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_launcher_creates_either_all_nodes_or_none()
    {
        Directory.CreateDirectory(_directory.File("node2"));
        await File.WriteAllTextAsync(_directory.File("node2/data"), "in the way");
        using (var launcher = Launch())
        {
            Assert.Equal(1, await launcher.ExitCodeAsync());
            Assert.Contains(_directory.File("node2/data"), launcher.Output, StringComparison.Ordinal);
        }

        Assert.False(Directory.Exists(_directory.File("node1/data")));
        File.Delete(_directory.File("node2/data"));
        using var again = Launch();
        await again.PrintsAsync("ready after");
    }

    [Fact]
    public async Task The_launcher_does_not_touch_data_in_use()
    {
        using var launcher = Launch("--nodes", "1");
        await launcher.PrintsAsync("ready after");
        var file = _directory.File("node1/node.json");
        var edited = (await File.ReadAllTextAsync(file)).Replace("10000", "10001", StringComparison.Ordinal) + " ";
        await File.WriteAllTextAsync(file, edited);
        using var second = Launch();
        Assert.Equal(1, await second.ExitCodeAsync());
        Assert.Contains("is in use by another process", second.Output, StringComparison.Ordinal);
        Assert.Equal(edited, await File.ReadAllTextAsync(file));
    }

    [UnixFact]
    public async Task The_launcher_starts_exactly_the_current_members()
    {
        var address = $"127.0.0.1:{_port + 1}";
        string[] place = ["--member", $"5={address}", "--data-directory", _directory.File("node5/data")];
        using (var founder = Launch("--nodes", "1"))
        using (var joining = new ProgramProcess(["serve", "--join", "--id", "5", .. place]))
        {
            await founder.PrintsAsync("ready after");
            Assert.Equal(0, (await ClientAsync("put", "greeting", "hello")).ExitCode);
            Assert.Equal(0, (await ClientAsync("member", "add", "5", address)).ExitCode);
            Assert.Equal((0, 0), (await founder.EndAsync(), await joining.EndAsync()));
        }

        using (var both = new ProgramProcess("cluster", "--data", _directory.Path))
        {
            await both.PrintsAsync("ready after");
            Assert.Equal([1, 5], both.Nodes.Keys.Order());
            Assert.Equal(0, (await ClientAsync("member", "remove", "1")).ExitCode);
            Assert.Equal(0, await both.EndAsync());
        }

        using var one = new ProgramProcess("cluster", "--data", _directory.Path);
        await one.PrintsAsync("ready after");
        Assert.Equal([5], one.Nodes.Keys);
        Assert.Equal((0, "hello\n", ""), await ClientAsync("get", "greeting"));
    }

    [Fact]
    public async Task A_node_that_waits_to_join_does_not_keep_the_launcher_from_founding()
    {
        var data = _directory.File("node5/data");
        using var joining = new ProgramProcess(
            "serve", "--join", "--id", "5", "--member", $"5=127.0.0.1:{_port + 1}", "--data-directory", data);
        await Eventually.HoldsAsync("the node has its directory", () => File.Exists(Path.Combine(data, "lock")));
        using var founder = Launch("--nodes", "1");
        await founder.PrintsAsync("ready after");
        Assert.Equal([1], founder.Nodes.Keys);
    }

    [Fact]
    public async Task The_launcher_refuses_the_data_of_a_cluster_with_another_name()
    {
        const string Json = """{ "Id": 1, "ClusterId": "raftkv" }""";
        Directory.CreateDirectory(_directory.File("node1"));
        await File.WriteAllTextAsync(_directory.File("node1/node.json"), Json);
        using var launcher = Launch("--nodes", "1", "--cluster-id", "other");
        Assert.Equal(2, await launcher.ExitCodeAsync());
        Assert.Contains("Give --cluster-id raftkv", launcher.Output, StringComparison.Ordinal);
        Assert.Equal(Json, await File.ReadAllTextAsync(_directory.File("node1/node.json")));
    }

    [Fact]
    public async Task The_launcher_keeps_options_that_it_does_not_set()
    {
        Directory.CreateDirectory(_directory.File("node1"));
        var file = _directory.File("node1/node.json");
        await File.WriteAllTextAsync(
            file, """{ "Id": 7, "SnapshotEveryEntries": 77, "Members": { "7": "127.0.0.1:1" } }""");
        using var launcher = Launch("--nodes", "1");
        await launcher.PrintsAsync("ready after");
        var options = NodeOptionsLoader.FromJson(file);
        Assert.Equal((1, 77), (options.Id, options.SnapshotEveryEntries));
        Assert.Equal($"127.0.0.1:{_port}", Assert.Single(options.Members).Value);
    }

    [Fact]
    public async Task The_commands_that_the_launcher_prints_are_quoted_for_a_shell()
    {
        using var launcher = LaunchIn(_directory.File("it's here"), "--nodes", "1", "--cluster-id", "my own");
        var quoted = _directory.File("it's here").Replace("'", @"'\''", StringComparison.Ordinal);
        await launcher.PrintsAsync($"client --data '{quoted}' put greeting hello");
        Process.GetProcessById(launcher.Nodes[1]).Kill();
        await launcher.PrintsAsync($"serve --config '{quoted}/node1/node.json'");
    }

    private ProgramProcess Launch(params string[] more) => LaunchIn(_directory.Path, more);

    private ProgramProcess LaunchIn(string directory, params string[] more) =>
        new(["cluster", "--data", directory, "--port", _port.ToString(CultureInfo.InvariantCulture), .. more]);

    /// <summary>Creates the data of one node of a cluster with <paramref name="count"/> nodes.</summary>
    private Task FoundAsync(int id, int count) => NodeHost.InitAsync(new NodeOptions
    {
        Id = id,
        Members = Enumerable.Range(1, count).ToDictionary(each => $"{each}", each => $"127.0.0.1:{_port + each - 1}"),
        DataDirectory = _directory.File($"node{id}/data"),
    });

    private async Task ShowsBytesThatAreNoTextAsync()
    {
        var file = _directory.File("few");
        await File.WriteAllBytesAsync(file, [0xff, (byte)'\n', 0]);
        Assert.Equal((0, "", ""), await ClientAsync("cas", "few", "--absent", "--value-file", file));
        var refused = (1, "", "The value of 'few' is not text. Use --raw.\n");
        Assert.Equal(refused, await ClientAsync("cas", "few", "x", "--absent"));
        Assert.Equal((0, "few\t\\xff\\n\\x00\n", ""), await ClientAsync("scan", "few"));
        var read = await ClientAsync("txn", "get:few", "get:a\tb");
        Assert.Equal((0, "few\t\\xff\\n\\x00\na\\tb is absent\n", ""), read);
    }

    private async Task RefusesBadInputAsync()
    {
        var (exitCode, output, error) = await ClientAsync("put", new string('k', 1025), "v");
        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains("the key has 1025 bytes; the limit is 1024", error, StringComparison.Ordinal);
        await File.WriteAllBytesAsync(_directory.File("long"), new byte[1024 * 1024 + 1]);
        (exitCode, _, error) = await ClientAsync("append", "k", "--value-file", _directory.File("long"));
        Assert.Equal(2, exitCode);
        Assert.Contains("the limit is 1048576", error, StringComparison.Ordinal);
        // The result depends on the members, and not on the arguments.
        (exitCode, _, error) = await ClientAsync("member", "remove", "77");
        Assert.Equal(1, exitCode);
        Assert.Contains("node 77 is not a member", error, StringComparison.Ordinal);
    }

    /// <summary>The command names one node only. It finds the other two through that node.</summary>
    private async Task TellsTheStatusAsync()
    {
        const string KnowsLeader = @"  (leader|follower) +\d+ +\d+ +\d+ +[123] ";
        var (exitCode, output, error) = await Eventually.AnswerAsync(
            () => TypedAsync("status", "--endpoints", $"127.0.0.1:{_port}"),
            status => status.ExitCode == 0 && Regex.Count(status.Output, KnowsLeader) == 3);
        // Remarks follow the table.
        var lines = output.TrimEnd('\n').Split('\n').TakeWhile(line => !line.StartsWith("node ")).ToArray();
        Assert.Equal("", error);
        Assert.Equal(4, lines.Length);
        Assert.Single(lines, line => line.Contains("  leader    ", StringComparison.Ordinal));
        Assert.Equal(2, lines.Count(line => line.Contains("  follower  ", StringComparison.Ordinal)));
        Assert.Single(lines.Select(line => line.Length).Distinct());
        Assert.All(Enumerable.Range(1, 3), id => Assert.Matches(
            $@"^{id}     127\.0\.0\.1:{_port + id - 1}  +[a-z]+  +\d+  +\d+  +\d+  +[123]  +\d+  +[\d.]+$",
            lines[id]));

        (exitCode, output, error) = await ClientAsync("--cluster-id", "other", "status");
        Assert.Equal(2, exitCode);
        Assert.Equal(3, Regex.Count(output, "does not belong to cluster 'other'"));
        Assert.Contains("--cluster-id", error, StringComparison.Ordinal);
    }

    /// <summary>Retries, because on a busy machine a transfer can take longer than an election time-out.</summary>
    private async Task TransfersAsync()
    {
        var answer = (0, "", Error: "");
        await Eventually.HoldsAsync("another takes over", async () =>
        {
            answer = await ClientAsync("transfer");
            return !answer.Error.Contains("did not take over", StringComparison.Ordinal);
        });
        Assert.Equal((0, "", ""), answer);
    }

    private async Task RefusesAMemberThatIsNotThereAsync()
    {
        var (exitCode, output, error) = await Eventually.AnswerAsync(
            () => TypedAsync("--endpoints", Endpoints, "--timeout", "3", "member", "add", "9", "127.0.0.1:1"),
            answer => answer.ExitCode != 1 || answer.Error.Contains("node 9 does not answer at 127.0.0.1:1 "));
        Assert.Equal((1, ""), (exitCode, output));
        (exitCode, output, error) = await ClientAsync("members");
        Assert.Equal((0, 3, ""), (exitCode, output.Count(letter => letter == '\n'), error));
    }

    private static Task NodesEndAsync(string what, ProgramProcess launcher)
    {
        var nodes = launcher.Nodes.Values;
        return Eventually.HoldsAsync(what, () => !nodes.Any(ProgramProcess.IsRunning));
    }

    private async Task DemoRidesThroughAsync(ProgramProcess launcher)
    {
        var history = _directory.File("history.jsonl");
        using var demo = new ProgramProcess(
            "client", "--endpoints", Endpoints, "--timeout", Patience, "demo", "--clients", "3", "--history", history);
        await Eventually.HoldsAsync("the demo has begun", () => Rounds(demo) >= 2);
        var leader = Regex.Matches(launcher.Output, @"n(\d) is Leader in term \d+").Last().Groups[1].Value;
        Process.GetProcessById(launcher.Nodes[int.Parse(leader, CultureInfo.InvariantCulture)]).Kill();
        await launcher.PrintsAsync("was killed (SIGKILL)");
        var before = Rounds(demo);
        await Eventually.HoldsAsync("the demo goes on", () => Rounds(demo) >= before + 3);
        Assert.Equal(0, await demo.EndAsync());
        Assert.DoesNotContain("violation", demo.Output, StringComparison.Ordinal);
        Assert.Contains("writes, with a read after each; the longest wait was", demo.Output, StringComparison.Ordinal);
        await using var content = File.OpenRead(history);
        var recorded = HistoryReader.Read(content, history);
        Assert.Equal(Verdict.Linearizable, Linearizability.Checker.Check(recorded.Model, recorded.Operations).Verdict);
        Assert.InRange(recorded.Operations.Count, 2 * (before + 3), int.MaxValue);
    }

    private static int Rounds(ProgramProcess demo) => Regex.Count(demo.Output, "get demo");

    private Task<(int ExitCode, string Output, string Error)> ClientAsync(params string[] arguments) =>
        TypedAsync(["--endpoints", Endpoints, "--timeout", Patience, .. arguments]);

    private static async Task<(int ExitCode, string Output, string Error)> TypedAsync(params string[] arguments)
    {
        var (output, error) = (new StringWriter { NewLine = "\n" }, new StringWriter { NewLine = "\n" });
        var exitCode = await NodeCommandLine.RunAsync(["client", .. arguments], output, error);
        return (exitCode, output.ToString(), error.ToString());
    }

    private static bool HasOwnSettings(int process) =>
        File.ReadAllText($"/proc/{process}/environ").Contains("GCGen0MaxBudget=0", StringComparison.Ordinal);
}
