using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace Samples;

/// <summary>Answers requests at the address of a node.</summary>
internal static class OwnService
{
    public static async Task RunAsync(string[] args)
    {
        var world = new SimWorld(seed: 1);
        var greeter = new ServiceId(64);
        world.AddNode("n1", platform =>
        {
            var node = new RaftNode(new() { ClusterId = "greetings", Id = new NodeId(1), Address = "n1" }, platform);
            node.Serve(greeter, (group, request) =>
                Task.FromResult<ReadOnlyMemory<byte>>((byte[])[.. "hello, "u8, .. request.Span]));
        }).Start();
        world.AddNode("client", async platform =>
        {
            using var client = new ServiceClient(platform, "greetings", "n1");
            var answer = await client.CallAsync(greeter, GroupId.First, "world"u8.ToArray(), TimeSpan.FromSeconds(1));
            Console.WriteLine(Encoding.UTF8.GetString(answer.Span));
        }).Start();
        world.RunFor(TimeSpan.FromSeconds(1));
    }
}
