using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class RecoveryTests : IDisposable
{
    private const int Keys = 100;

    private readonly NodeProcesses _nodes = new(electionTimeoutMs: 1000);

    public void Dispose() => _nodes.Dispose();

    /// <summary>
    /// The steps of docs/operate/recover.md, and an old node that comes back against its advice.
    /// </summary>
    [Fact]
    public async Task One_surviving_node_can_found_a_new_cluster()
    {
        _nodes.StartAll();
        await using (var clerk = _nodes.Connect())
        {
            for (var key = 0; key < Keys; key++)
                await clerk.PutAsync($"key{key}", $"{key}");
            await _nodes.AllServeAsync();
            // The surviving node has all entries, so the test does not depend on lost ones.
            await Eventually.HoldsAsync("node 1 has applied everything", async () =>
            {
                var status = await Task.WhenAll(NodeProcesses.Ids.Select(_nodes.StatusAsync));
                return status[0].Applied == status.Max(server => server.Applied);
            });
        }

        var (code, output) = await RunAsync("recover", "--config", _nodes.ConfigFile(1));
        Assert.Equal(1, code);
        Assert.Contains("in use by another process. If this node is running, stop it first.", output);

        foreach (var id in NodeProcesses.Ids)
            await _nodes.KillAsync(id);
        _nodes.DestroyData(2);

        (code, output) = await RunAsync("recover", "--config", _nodes.ConfigFile(1));
        Assert.Equal(0, code);
        Assert.Contains("Nothing has changed.", output, StringComparison.Ordinal);
        (code, output) = await RunAsync("recover", "--config", _nodes.ConfigFile(1), "--accept-data-loss");
        Assert.True(code == 0, output);
        Assert.Contains("ids from 4 on", output, StringComparison.Ordinal);

        _nodes.Start(1);
        _nodes.Start(3);
        _nodes.Start(4);
        _nodes.Start(5);
        foreach (var id in (int[])[4, 5])
        {
            (code, output) = await RunAsync(
                "client", "--endpoints", _nodes.Address(1), "--timeout", "120", "member", "add", $"{id}",
                _nodes.Address(id));
            Assert.True(code == 0, output + _nodes.Log);
        }

        await Eventually.HoldsAsync("the status names the old node", async () =>
        {
            (_, output) = await RunAsync("client", "--endpoints", _nodes.Address(1), "status");
            return output.Contains($"node 3 at {_nodes.Address(3)}: is refused: ", StringComparison.Ordinal);
        });

        await using var survivors = RaftKvClient.Connect(
            RaftKvClient.Options($"{_nodes.Address(4)},{_nodes.Address(5)}") with
            {
                OperationTimeout = TimeSpan.FromMinutes(3),
            });
        await survivors.PutAsync("after", "the loss");
        await _nodes.KillAsync(1);
        await survivors.PutAsync("later", "still");
        for (var key = 0; key < Keys; key++)
            Assert.Equal($"{key}", await survivors.GetStringAsync($"key{key}"));

        // The old node contacts the old members, and none of them accepts it.
        // This asks once only, and a busy machine may take seconds to answer.
        var patience = TimeSpan.FromMinutes(3);
        await using var old = RaftKvClient.Connect(RaftKvClient.Options(_nodes.Address(3)) with
        {
            AttemptTimeout = patience,
            Rpc = new RpcOptions { ConnectTimeout = patience },
        });
        var lost = await old.GetStatusAsync(_nodes.Address(3));
        Assert.Equal((NodeId.None, 3), (lost.Leader, lost.Configuration.Members.Count));
    }

    private static async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        var output = new StringWriter();
        return (await NodeCommandLine.RunAsync(arguments, output, output), output.ToString());
    }
}
