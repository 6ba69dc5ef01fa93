using RaftKv.Node.Commands;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary><c>shards join</c> checks the new node before it changes the map.</summary>
public sealed class ShardJoinTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("0", "Node 2 runs without shards")]
    [InlineData("2", "NODE  ADDRESS")]
    public async Task Only_a_node_with_shards_joins(string shards, string expected)
    {
        await RunAsync(["init", "--shards", "2", .. FlagsOf(1)]);
        using var founder = new ProgramProcess(["serve", .. FlagsOf(1)]);
        using var joiner = new ProgramProcess(
            ["serve", "--join", "--shards", shards, "--member", $"1={AddressOf(1)}", .. FlagsOf(2)]);
        await founder.PrintsAsync("serves at");
        await joiner.PrintsAsync("serves at");

        var output = await RunAsync(
            ["client", "--endpoints", AddressOf(1), "--timeout", "60", "shards", "join", "2", AddressOf(2)]);

        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    private static async Task<string> RunAsync(string[] arguments)
    {
        using var output = new StringWriter();
        await NodeCommandLine.RunAsync(arguments, output, output).WaitAsync(TimeSpan.FromMinutes(2));
        return $"{output}";
    }

    private string AddressOf(int id) => $"127.0.0.1:{_port + id - 1}";

    private string[] FlagsOf(int id) =>
        ["--id", $"{id}", "--member", $"{id}={AddressOf(id)}", "--data-directory", _directory.File($"node{id}")];
}
