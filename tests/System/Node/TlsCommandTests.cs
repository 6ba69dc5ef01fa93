using System.Globalization;
using RaftKv.Client;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>TLS from the command line, with real processes.</summary>
[Collection(nameof(RealProcesses))]
public sealed class TlsCommandTests : IDisposable
{
    /// <summary>The time-out of clients in seconds. An election can take several seconds on a busy machine.</summary>
    private const string Patience = "120";

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(3);

    private string Endpoints => string.Join(',', Enumerable.Range(_port, 3).Select(port => $"127.0.0.1:{port}"));

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    public async Task A_cluster_with_TLS_serves_only_clients_with_certificates()
    {
        var certificates = _directory.File("certs");
        string[] files = [
            "--cacert", $"{certificates}/ca.crt", "--cert", $"{certificates}/client.crt",
            "--key", $"{certificates}/client.key",
        ];
        using (var launcher = Launch("--tls"))
        {
            await launcher.PrintsAsync("ready after");
            Assert.Equal((0, "", ""), await ClientAsync([.. files, "put", "greeting", "hello"]));
            Assert.Equal(
                (0, "hello\n", ""),
                await TypedAsync("--data", _directory.Path, "--timeout", Patience, "get", "greeting"));
            await Eventually.AnswerAsync(() => ClientAsync([.. files, "status"]), status => status.ExitCode == 0);
            Assert.Equal(1, (await ClientAsync([.. files, "member", "remove", "77"])).ExitCode);
            await launcher.PrintsAsync("Removing node 77: Rejected");
            Assert.Matches(@"INF client at 127\.0\.0\.1:\d+: Removing node 77: Rejected", launcher.Output);
            var plain = await TypedAsync("--endpoints", Endpoints, "--timeout", "3", "get", "greeting");
            Assert.Equal((3, ""), (plain.ExitCode, plain.Output));
            Assert.Equal(0, await launcher.EndAsync());
        }

        // It keeps TLS without the option.
        using var again = Launch();
        await again.PrintsAsync("ready after");
        Assert.Equal((0, "hello\n", ""), await ClientAsync([.. files, "get", "greeting"]));
    }

    [UnixFact]
    public async Task Three_nodes_replace_both_authorities_under_load()
    {
        using var launcher = Launch("--tls");
        await launcher.PrintsAsync("ready after");
        using var next = new TestCertificates();
        var own = new RaftKv.Node.Startup.CertificateDirectory(_directory.File("certs"));
        var (nodes, clients) = (own.ForNodes, own.ForClients());
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options(Endpoints) with { Tls = clients });
        await using var held = await clerk.LockAsync("lock", TimeSpan.FromSeconds(30));
        using var end = new CancellationTokenSource();
        var load = Task.Run(async () =>
        {
            var last = 0L;
            for (; !end.IsCancellationRequested; await Task.Delay(5))
                last = await clerk.PutAsync("key", "value");
            return last;
        });
        var seen = 0L;
        var watch = Task.Run(async () =>
        {
            await foreach (var change in clerk.WatchAsync(RaftKv.KeyValue.KvScan.Of("key"), 0, end.Token))
                Interlocked.Increment(ref seen);
        });

        Replace(nodes.CaFile, nodes.CaFile, next.Nodes.CaFile);
        Replace(nodes.ClientCaFile, nodes.ClientCaFile, next.Nodes.ClientCaFile);
        Replace(nodes.KeyFile, next.Nodes.KeyFile);
        Replace(nodes.CertFile, next.Nodes.CertFile);
        Replace(clients.KeyFile, next.Clients.KeyFile);
        Replace(clients.CertFile, next.Clients.CertFile);
        Replace(nodes.CaFile, next.Nodes.CaFile);
        Replace(nodes.ClientCaFile, next.Nodes.ClientCaFile);
        // The Clerk's old connections end within 40 seconds, by its own check or by that of the nodes.
        await Task.Delay(TimeSpan.FromSeconds(45));
        var before = Interlocked.Read(ref seen);
        await Eventually.HoldsAsync("the watch goes on", () => Interlocked.Read(ref seen) > before || load.IsCompleted);

        Assert.False(watch.IsCompleted || held.Lost.IsCancellationRequested);
        await end.CancelAsync();
        Assert.True(await load > 0);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
        Assert.DoesNotContain("RaftKv node) is no longer among", launcher.Output, StringComparison.Ordinal);

        static void Replace(string file, params string[] sources)
        {
            File.WriteAllLines($"{file}.new", sources.Select(File.ReadAllText));
            File.Move($"{file}.new", file, overwrite: true);
        }
    }

    [Theory]
    [InlineData("--cert and --key belong together", "--cacert", "a", "--cert", "b")]
    [InlineData("--cert and --key need --cacert", "--cert", "a", "--key", "b")]
    [InlineData("Cannot use the certificates: Could not find file", "--cacert", "absent.crt")]
    public async Task Wrong_files_for_TLS_are_reported(string problem, params string[] files)
    {
        var (exitCode, _, error) = await ClientAsync([.. files, "get", "greeting"]);
        Assert.Equal(2, exitCode);
        Assert.Contains(problem, error, StringComparison.Ordinal);
    }

    private ProgramProcess Launch(params string[] more) => new([
        "cluster", "--data", _directory.Path, "--port", _port.ToString(CultureInfo.InvariantCulture), .. more,
    ]);

    private Task<(int ExitCode, string Output, string Error)> ClientAsync(params string[] arguments) =>
        TypedAsync(["--endpoints", Endpoints, "--timeout", Patience, .. arguments]);

    private static async Task<(int ExitCode, string Output, string Error)> TypedAsync(params string[] arguments)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        var exitCode = await NodeCommandLine.RunAsync(["client", .. arguments], output, error);
        return (exitCode, output.ToString(), error.ToString());
    }
}
