using System.Net;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting;
using RaftKv.Server;

namespace Samples;

/// <summary>Runs a key-value server with the etcd API inside this program. At first, give it "init".</summary>
internal static class EmbeddedEtcd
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
        var api = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Loopback, 2379) };
        var etcd = await machine.RunAsync(async platform =>
        {
            if (args is ["init"])
                await RaftNode.FoundAsync(options.ClusterId, self.Id, new([self]), options.Storage, platform.Disk);
            return await EtcdServer.StartAsync(await KvServer.StartAsync(options, platform), options, platform, api);
        });
        Console.WriteLine("Enter stops it");
        Console.ReadLine();
        await etcd.StopAsync();
    }
}
