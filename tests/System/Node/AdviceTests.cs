using System.Text.Json;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The commands' advice after plausible mistakes. An operator who follows it must lose nothing.</summary>
[Collection(nameof(RealProcesses))]
public sealed class AdviceTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);

    private string Address => $"127.0.0.1:{_port}";

    private string[] Node => ["--id", "1", "--member", $"1={Address}", "--data-directory", _directory.File("data")];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_second_init_advises_serve()
    {
        await RunAsync(ExitCode.Good, ["init", .. Node]);

        var advice = await RunAsync(ExitCode.Usage, ["init", .. Node]);

        Assert.Contains("start the node with `serve`. Never empty the directory", advice);
    }

    [Fact]
    public async Task A_node_without_its_directory_advises_to_look_for_it_first() =>
        Assert.Matches("volume mounted.*new id", await RunAsync(ExitCode.Usage, ["serve", .. Node]));

    [Fact]
    public async Task Recover_advises_to_stop_the_old_nodes_first()
    {
        await RunAsync(ExitCode.Good, ["init", .. Node]);

        var review = await RunAsync(ExitCode.Good, ["recover", .. Node]);
        Assert.Contains("Stop all old nodes first", review);
        Assert.Contains("Authentication is OFF", review);
    }

    [Fact]
    public async Task Without_a_majority_status_and_save_name_recover()
    {
        string[] node = [.. Node, "--member", $"2=127.0.0.1:{_port + 1}"];
        string[] client = ["--endpoints", Address, "--timeout", "2"];
        await RunAsync(ExitCode.Good, ["init", .. node]);
        using var alone = new ProgramProcess(["serve", .. node]);
        await alone.PrintsAsync("serves at");

        var status = await RunAsync(ExitCode.Failed, ["client", .. client, "status"]);
        var save = await RunAsync(ExitCode.Failed, ["snapshot", "save", _directory.File("backup"), .. client]);
        var removal = await RunAsync(ExitCode.Failed, ["client", .. client, "member", "remove", "2"]);

        Assert.All([status, save, removal], advice => Assert.Matches("lost for good.*`raftkv recover`", advice));
    }

    [Fact]
    public async Task A_new_node_that_does_not_run_is_no_reason_to_recover()
    {
        string[] client = ["client", "--endpoints", Address];
        await RunAsync(ExitCode.Good, ["init", .. Node]);
        using var node = new ProgramProcess(["serve", .. Node]);
        await RunAsync(ExitCode.Good, [.. client, "--timeout", "60", "put", "k", "v"]);

        string[] add = [.. client, "--timeout", "3", "member", "add", "2", $"127.0.0.1:{_port + 1}"];
        var advice = await Eventually.AnswerAsync(
            () => RunAsync(ExitCode.Failed, add), text => text.Contains("serve --join"));

        Assert.DoesNotMatch("recover|majority", advice);
    }

    [Theory]
    [InlineData("init --id 1 --member 1=127.0.0.1:1 --data-directory")]
    [InlineData("certs")]
    public async Task A_path_that_is_not_UTF_8_is_refused(string command)
    {
        var advice = await RunAsync(ExitCode.Usage, [.. command.Split(' '), _directory.File("donn\uFFFDes")]);

        Assert.Contains("is not UTF-8", advice);
        Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
    }

    [Theory]
    [InlineData("ca.crt", "node.key", "are not a certificate and its private key")]
    [InlineData("absent.crt", "node.key", "Could not find file")]
    [InlineData("client.crt", "client.key", "Never move the clients' CA")]
    public async Task A_wrong_certificate_is_wrong_usage(string certificate, string key, string problem)
    {
        await RunAsync(ExitCode.Good, ["certs", _directory.Path]);
        await RunAsync(ExitCode.Good, ["init", .. Node]);
        string[] files =
        [
            "--ca-file", _directory.File("ca.crt"), "--client-ca-file", _directory.File("client-ca.crt"),
            "--cert-file", _directory.File(certificate), "--key-file", _directory.File(key),
        ];

        Assert.Contains(problem, await RunAsync(ExitCode.Usage, ["serve", .. Node, .. files]));
    }

    [Fact]
    public async Task A_wrong_certificate_for_the_clients_of_etcd_is_wrong_usage()
    {
        string[] flags =
        [
            "etcd", "--data-dir", _directory.File("data"), "--listen-peer-urls", $"http://{Address}",
            "--listen-client-urls", $"https://127.0.0.1:{_port + 1}",
            "--advertise-client-urls", $"https://127.0.0.1:{_port + 1}",
            "--cert-file", _directory.File("absent.crt"), "--key-file", _directory.File("absent.key"),
        ];

        Assert.Contains("Cannot use the certificates", await RunAsync(ExitCode.Usage, flags));
    }

    [Fact]
    public async Task A_restore_names_the_new_members_and_repairs_no_single_one()
    {
        var backup = _directory.File("saved");
        string[] client = ["--endpoints", Address, "--timeout", "120"];
        await RunAsync(ExitCode.Good, ["init", .. Node]);
        using (var stop = new CancellationTokenSource())
        {
            var serving = NodeCommandLine.RunAsync(["serve", .. Node], TextWriter.Null, TextWriter.Null, stop.Token);
            await RunAsync(ExitCode.Good, ["client", .. client, "put", "key", "value"]);
            await RunAsync(ExitCode.Good, ["snapshot", "save", backup, .. client]);
            using var status = JsonDocument.Parse(
                await RunAsync(ExitCode.Good, ["client", .. client, "status", "--json"]));
            Assert.Matches(@"^\d+\.\d+", status.RootElement.GetProperty("nodes")[0].GetProperty("release").GetString());
            await stop.CancelAsync();
            await serving;
        }

        var overData = await RunAsync(ExitCode.Usage, ["snapshot", "restore", backup, .. Node]);
        var restored = await RunAsync(ExitCode.Good, [
            "snapshot", "restore", backup, "--id", "4", "--member", "4=127.0.0.14:1", "--member", "5=127.0.0.15:1",
            "--data-directory", _directory.File("new"),
        ]);

        Assert.Contains("it cannot repair one member", overData);
        Assert.Matches(@"of a new cluster:\s+members   4 at 127.0.0.14:1, 5 at 127.0.0.15:1", restored);
    }

    private static async Task<string> RunAsync(int exitCode, string[] arguments)
    {
        using var output = new StringWriter();
        var actual = await NodeCommandLine.RunAsync(arguments, output, output);
        Assert.True(actual == exitCode, $"exit code {actual}: {output}");
        return output.ToString();
    }
}
