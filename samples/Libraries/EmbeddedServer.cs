using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Server;

namespace Samples;

/// <summary>Runs a key-value server inside this program. Its first start needs the argument "init".</summary>
internal static class EmbeddedServer
{
    public static async Task RunAsync(string[] args)
    {
        using var logging = LoggerFactory.Create(log => log.AddSimpleConsole());
        using var machine = new LocalMachine("node1", "data/node1", logging);
        var self = new Member(new NodeId(1), "127.0.0.1:7001", MemberRole.Voter);
        var options = new KvServerOptions
        {
            ClusterId = "raftkv",
            Address = self.Address,
            Replica = new ReplicaOptions { Raft = new RaftOptions { Id = self.Id } },
        };
        var server = await machine.RunAsync(async platform =>
        {
            if (args is ["init"])
                await RaftNode.FoundAsync(options.ClusterId, self.Id, new([self]), options.Storage, platform.Disk);
            return await KvServer.StartAsync(options, platform);
        });
        Console.WriteLine("Enter stops it");
        Console.ReadLine();
        await machine.RunAsync(async _ =>
        {
            await server.StopAsync();
            return true;
        });
    }
}
