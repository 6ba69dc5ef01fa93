using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Replicas;

/// <summary>Servers with default options and a client, in virtual time and without faults.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage(
    "Design", "CA1001", Justification = "It holds only simulated things, which end with their world.")]
internal sealed class QuietCluster
{
    private readonly SimNode _client;
    private readonly string[] _addresses;
    private Clerk _clerk = null!;

    public QuietCluster(int nodes, bool hasEtcd = false, Func<KvServerOptions, KvServerOptions>? configure = null)
    {
        _addresses = [.. Enumerable.Range(1, nodes).Select(id => $"n{id}")];
        Servers = new KvServer[nodes];
        Etcd = new EtcdServices[nodes];
        var members = new Configuration(
            _addresses.Select((address, at) => new Member(new NodeId(at + 1), address, MemberRole.Voter)));
        foreach (var (at, address) in _addresses.Index())
        {
            var options = new KvServerOptions
            {
                ClusterId = "c",
                Address = address,
                Replica = new() { Raft = new() { Id = new NodeId(at + 1) }, FirstStart = FirstStart.Founds(members) },
            };
            options = configure?.Invoke(options) ?? options;
            World.AddNode(address, async void (platform) =>
            {
                Servers[at] = await KvServer.StartAsync(options, platform);
                var limits = new EtcdLimits().AllowingFor(options.Replica.Raft.ElectionTimeout);
                if (hasEtcd)
                    Etcd[at] = new EtcdServices(Servers[at], options, platform, limits, new PasswordHasher());
            }).Start();
        }

        _client = World.AddNode(
            "client", platform => _clerk = new Clerk(platform, new() { ClusterId = "c", Endpoints = _addresses }));
        _client.Start();
        World.RunFor(TimeSpan.FromSeconds(5));
    }

    public SimWorld World { get; } = new(seed: 1);

    public KvServer[] Servers { get; }

    public EtcdServices[] Etcd { get; }

    public int Leader => Array.FindIndex(Servers, server => server.Replica.Raft.Role == Role.Leader);

    public int Follower => (Leader + 1) % Servers.Length;

    /// <summary>Runs an operation of the client to its end.</summary>
    public T Run<T>(Func<Clerk, Task<T>> operation) => Run(_client, () => operation(_clerk));

    /// <summary>Runs an operation on a host to its end.</summary>
    public T Run<T>(SimNode host, Func<Task<T>> operation)
    {
        Task<T>? running = null;
        host.Post(() => running = operation());
        var hasEnded = World.RunUntil(() => running is { IsCompleted: true }, TimeSpan.FromMinutes(1));
        Assert.True(hasEnded, $"{World.Failure}");
        return running!.GetAwaiter().GetResult();
    }
}
