using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Attacks by an unknown client that once stopped a real node.</summary>
[Collection(nameof(RealProcesses))]
public sealed class StrangerTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string _address = $"127.0.0.1:{LoopbackPorts.First(1)}";

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    public async Task A_node_survives_unreachable_peers_and_a_thousand_idle_clients()
    {
        string[] options = [
            "--id", "1", "--member", $"1={_address}", "--data-directory", _directory.File("data"),
            "--log-directory", _directory.File("logs"),
        ];
        Assert.Equal(0, await NodeCommandLine.RunAsync(["init", .. options], TextWriter.Null, TextWriter.Null));
        using var node = new ProgramProcess(["serve", .. options]);
        await node.PrintsAsync("n1 is Leader");

        // The node answers each message, so it must resolve the address of the sender.
        foreach (var (id, length) in new[] { (2, 300), (3, 255), (4, 200) })
        {
            var address = string.Concat(Enumerable.Repeat("name.", 60))[..(length - 6)] + "x:7001";
            using var peer = await Stranger.ConnectAsync(_address, "raftkv", id, address);
            var question = new Message(new(id), new(1), new Term(1), 1, new ReadIndex(ByLease: false));
            peer.Send(MessageCodec.Write(new FrameWriter(), question));
            await Task.Delay(100);
        }

        var idle = new List<Stranger>();
        for (var i = 0; i < 1100; i++)
            idle.Add(await Stranger.ConnectAsync(_address, "raftkv"));
        await using (var clerk = RaftKvClient.Connect(RaftKvClient.Options(_address) with
        {
            OperationTimeout = TimeSpan.FromMinutes(3),
        }))
        {
            await clerk.PutAsync("key", "value");
            Assert.Equal("value", await clerk.GetStringAsync("key"));
        }

        idle.ForEach(client => client.Dispose());
        Assert.Equal(0, await node.EndAsync());
    }
}
