using System.Net;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting;
using RaftKv.Server;
using RaftKv.Storage;

namespace Samples;

/// <summary>Runs a key-value server with the etcd API inside this program.</summary>
internal static class EmbeddedEtcd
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
        var api = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Loopback, 2379) };
        var etcd = await machine.RunAsync(async platform =>
            await EtcdServer.StartAsync(await KvServer.StartAsync(options, platform), options, platform, api));
        Console.WriteLine("Enter stops it");
        Console.ReadLine();
        await etcd.StopAsync();
    }
}
