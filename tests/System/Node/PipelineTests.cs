using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The client in a shell's pipeline, whose reader ends after the first line.</summary>
[Collection(nameof(RealProcesses))]
public sealed class PipelineTests(LocalNode node) : IClassFixture<LocalNode>
{
    [UnixFact]
    public async Task A_watch_ends_with_its_reader_although_nothing_changes()
    {
        var revision = await node.Clerk.PutAsync("state", "ready");

        Assert.Equal($"{revision}\tput\tstate\tready", await FirstLineAsync("watch", "state", "--rev", $"{revision}"));
    }

    [UnixFact]
    public async Task A_demo_ends_with_its_reader() => Assert.NotEmpty(await FirstLineAsync("demo"));

    [UnixFact]
    public async Task A_demo_completes_its_history_without_a_reader()
    {
        using var directory = new TemporaryDirectory();

        await FirstLineAsync("demo", "--count", "4", "--history", directory.File("history"));

        Assert.Contains("\"ops\":8", await File.ReadAllTextAsync(directory.File("history")));
    }

    private async Task<string> FirstLineAsync(params string[] words)
    {
        // The client replaces the shell, so that a failed test can kill it.
        const string Pipeline = """exec "$@" 2>/dev/null > >(head -n 1)""";
        using var shell = new ProgramProcess(
            ["bash", "-c", Pipeline, "bash", .. NodeProcess.Program],
            ["client", "--endpoints", node.Address, "--timeout", "120", .. words]);
        Assert.Equal(0, await shell.ExitCodeAsync());
        return shell.Output.Trim();
    }
}
