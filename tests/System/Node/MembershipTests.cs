using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class MembershipTests : IDisposable
{
    // Long, so that the leader does not change during the test on a busy machine. The test does not wait for it.
    private readonly NodeProcesses _nodes = new(electionTimeoutMs: 3000);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task A_cluster_adds_and_removes_a_node_while_clients_write()
    {
        _nodes.StartAll();
        _nodes.Start(4);
        await using var clerk = _nodes.Connect();
        using var stop = new CancellationTokenSource();
        var written = 0;
        var writing = Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested)
            {
                await clerk.AppendAsync("log", $"{written} ");
                Interlocked.Increment(ref written);
            }
        });
        await Eventually.HoldsAsync("writes are answered", () => written > 20);

        // No node answers at the first address, and a different node answers at the second.
        var (code, output) = await Eventually.AnswerAsync<(int Code, string Output)>(
            () => ClientAsync("member", "add", "4", "127.0.0.1:1", "--timeout", "3"),
            answer => answer.Code != 1 || answer.Output.Contains("node 4 does not answer at 127.0.0.1:1 "));
        Assert.Equal(1, code);
        (code, output) = await ClientAsync("member", "add", "5", _nodes.Address(4));
        Assert.Equal(1, code);
        Assert.Contains("this is n4, not n5", output, StringComparison.Ordinal);
        (_, output) = await ClientAsync("members");
        Assert.Equal(3, output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);

        (code, output) = await ClientAsync("member", "add", "4", _nodes.Address(4));
        Assert.True(code == 0, output + _nodes.Log);
        Assert.Equal(3, output.Split('\n').Count(line => line.EndsWith("  follower", StringComparison.Ordinal)));
        Assert.Equal(1, output.Split('\n').Count(line => line.EndsWith("  leader", StringComparison.Ordinal)));
        var before = written;
        await Eventually.HoldsAsync("writes go on with four", () => written > before + 20);

        // Remove the leader itself.
        var (leader, _) = await _nodes.LeaderAsync();
        (code, output) = await ClientAsync("member", "remove", $"{leader}");
        Assert.True(code == 0, output + _nodes.Log);
        Assert.DoesNotContain(_nodes.Address(leader), output, StringComparison.Ordinal);
        await Eventually.HoldsAsync("it says so itself", () => _nodes.Log.Contains(
            $"n{leader} is leaving the cluster: entry ", StringComparison.Ordinal));
        await _nodes.KillAsync(leader);
        before = written;
        await Eventually.HoldsAsync("writes go on without it", () => written > before + 20);
        var (listed, members) = await ClientAsync("members");
        Assert.Equal((0, output), (listed, members.Replace("leader", "follower", StringComparison.Ordinal)));
        Assert.Equal(1, members.Split('\n').Count(line => line.EndsWith("  leader", StringComparison.Ordinal)));
        (code, output) = await ClientAsync("member", "add", $"{leader}", "127.0.0.1:1");
        Assert.Equal(1, code);
        Assert.Contains("never used twice", output, StringComparison.Ordinal);

        await stop.CancelAsync();
        await writing;
        var value = await clerk.GetStringAsync("log");
        Assert.Equal(string.Concat(Enumerable.Range(0, written).Select(number => $"{number} ")), value);
    }

    private static string[] Patience(string[] arguments) =>
        arguments.Contains("--timeout") ? [] : ["--timeout", "120"];

    private async Task<(int ExitCode, string Output)> ClientAsync(params string[] arguments)
    {
        var output = new StringWriter();
        var exitCode = await NodeCommandLine.RunAsync(
            ["client", "--endpoints", _nodes.Endpoints, .. Patience(arguments), .. arguments], output, output);
        return (exitCode, output.ToString());
    }
}
