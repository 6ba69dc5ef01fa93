using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class LauncherFileTests
{
    [Fact]
    public async Task A_client_finds_the_cluster_by_the_file_of_its_launcher()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("test.conf");
        var port = LoopbackPorts.First(1);
        using var launcher = new ProgramProcess(
            "cluster", "-n", "1", "-f", file, "--data", directory.File("data"), "--port", $"{port}");
        await launcher.PrintsAsync("ready after");

        Assert.Equal($"node0ip=127.0.0.1\nnode0port={port}\n", await File.ReadAllTextAsync(file));
        Assert.Contains("1 writes, each read back", await ClientAsync(0, "demo", "-f", file, "--count", "1"));
        await ClientAsync(0, "put", "-f", "-f", "--endpoints-file", file);
        Assert.EndsWith("-f\n", await ClientAsync(0, "get", "-f", "--endpoints-file", file));
        Assert.Contains("either --data or -f", await ClientAsync(2, "demo", "-f", file, "--data", directory.Path));
    }

    private static async Task<string> ClientAsync(int exitCode, params string[] words)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var actual = await NodeCommandLine.RunAsync(["client", "--timeout", "120", .. words], output, output);
        Assert.True(actual == exitCode, $"exit code {actual}: {output}");
        return $"{output}";
    }
}
