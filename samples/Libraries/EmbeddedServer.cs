using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Server;
using RaftKv.Storage;

namespace Samples;

/// <summary>Runs a key-value server inside this program.</summary>
internal static class EmbeddedServer
{
    public static async Task RunAsync(string[] args)
    {
        using var machine = new LocalMachine("node1", "data/node1");
        var self = new Member(new NodeId(1), "127.0.0.1:7001", MemberRole.Voter);
        var options = new KvServerOptions
        {
            ClusterId = "raftkv",
            Address = self.Address,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions { Id = self.Id },
                FirstStart = FirstStart.Founds(new Configuration([self])),
            },
        };
        var server = await machine.RunAsync(platform => KvServer.StartAsync(options, platform));
        Console.WriteLine("Enter stops it");
        Console.ReadLine();
        await machine.RunAsync(async _ =>
        {
            await server.StopAsync();
            return true;
        });
    }
}
