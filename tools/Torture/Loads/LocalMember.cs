using System.Net;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Fixtures.Processes;
using RaftKv.Hosting;
using RaftKv.Hosting.Threading;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Torture.Loads;

/// <summary>A cluster of one member inside this process, whose tables and whose loop can be looked at.</summary>
internal sealed class LocalMember : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory;
    private readonly LocalMachine _machine;
    private readonly KvServer _server;
    private readonly EtcdServer _etcd;

    private LocalMember(TemporaryDirectory directory, LocalMachine machine, KvServer server, EtcdServer etcd, int port)
    {
        _directory = directory;
        _machine = machine;
        _server = server;
        _etcd = etcd;
        Port = port;
    }

    /// <summary>The port of the etcd API. The next one is the node's own.</summary>
    public int Port { get; }

    /// <inheritdoc cref="EtcdServer.Routes"/>
    public IEnumerable<string> Routes => _etcd.Routes;

    /// <inheritdoc cref="EtcdServer.Methods"/>
    public IEnumerable<Method> Methods => _etcd.Methods;

    public LoopThread Loop => (LoopThread)_machine.Platform.Loop;

    public static async Task<LocalMember> StartAsync()
    {
        var directory = new TemporaryDirectory();
        var machine = new LocalMachine("node1", directory.Path);
        var port = LoopbackPorts.First(2);
        var self = new Member(new NodeId(1), $"127.0.0.1:{port + 1}", MemberRole.Voter);
        var options = new KvServerOptions
        {
            ClusterId = Client.RaftKvClient.DefaultClusterId,
            Address = self.Address,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions { Id = self.Id },
                FirstStart = FirstStart.Founds(new Configuration([self])),
            },
        };
        var api = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Loopback, port), Metrics = () => "" };
        var server = await machine.RunAsync(platform => KvServer.StartAsync(options, platform));
        var etcd = await machine.RunAsync(platform => EtcdServer.StartAsync(server, options, platform, api));
        return new LocalMember(directory, machine, server, etcd, port);
    }

    public async ValueTask DisposeAsync()
    {
        await _etcd.StopAsync();
        await _machine.RunAsync(_ =>
        {
            _server.Dispose();
            return Task.FromResult(true);
        });
        _machine.Dispose();
        _directory.Dispose();
    }
}
