using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>The health of a node that has joined a sharded store, and is no member of its controller.</summary>
public sealed class ShardHealthTests
{
    private const int Joined = 4;
    private static readonly string[] _founders = ["n1", "n2", "n3"];
    private readonly SimWorld _world = new(1);
    private readonly Dictionary<int, ShardHost> _running = [];
    private readonly SimNode[] _hosts;

    public ShardHealthTests() =>
        _hosts = [.. Enumerable.Range(1, Joined).Select(id => _world.AddNode($"n{id}", on => Boot(id, on)))];

    [Fact]
    public void A_node_is_ready_once_it_has_joined_and_until_it_loses_its_data()
    {
        foreach (var host in _hosts)
            host.Start();
        Assert.Contains("[-]shards failed: node 4 is not part of the store", HealthAfterAWhile(Joined));

        _hosts[0].Post(async void () =>
        {
            await using var clerk = new Clerk(
                _running[1].Node.Platform, new ClerkOptions { ClusterId = "shards", Endpoints = _founders });
            await using var administrator = new ShardAdministrator(clerk);
            await administrator.JoinAsync([new ShardNode(Joined, "n4")]);
        });
        Assert.DoesNotContain("[-]", HealthAfterAWhile(Joined));
        Assert.DoesNotContain("[-]", HealthAfterAWhile(1));
        Assert.NotEmpty(_running[Joined].Shards);

        _hosts[^1].Crash(isPowerLoss: false);
        ((SimStorage)_hosts[^1].Storage).Volume.Wipe();
        _hosts[^1].Start();
        Assert.Contains("[-]shards failed: node 4 has lost data", HealthAfterAWhile(Joined));
    }

    [Fact]
    public void An_administrator_finds_a_shard_that_has_left_all_nodes_of_its_map()
    {
        foreach (var host in _hosts)
            host.Start();
        _world.RunFor(TimeSpan.FromSeconds(5));
        string? problem = null;

        _hosts[0].Post(async void () =>
        {
            await using var clerk = new Clerk(
                _running[1].Node.Platform, new ClerkOptions { ClusterId = "shards", Endpoints = _founders });
            await using var first = new ShardAdministrator(clerk);
            await using var second = new ShardAdministrator(clerk);
            var old = await first.ReadAsync();
            await second.JoinAsync([new ShardNode(Joined, "n4")]);
            await second.MoveAsync(1, [Joined]);
            await Task.Delay(TimeSpan.FromSeconds(5), clerk.Time);
            problem = await first.ProblemAsync(old, 1);
        });

        Assert.True(_world.RunUntil(() => problem is not null, TimeSpan.FromMinutes(2)), $"{_world.Failure}");
        Assert.Equal("shard 1 is still moving; it is on nodes 4", problem);
    }

    /// <summary>A shard runs while the later ones start, and nobody can listen before the last one has.</summary>
    [Fact]
    public void A_late_handler_learns_that_a_shard_has_failed()
    {
        foreach (var host in _hosts)
            host.Start();
        _world.RunFor(TimeSpan.FromSeconds(5));
        var fault = new IOException("the disk is broken");
        Exception? reported = null;

        _hosts[0].Post(() =>
        {
            _running[1].Shards.First().Replica.Fail(fault);
            _running[1].Failed += failure => reported = failure;
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Same(fault, reported);
    }

    private string HealthAfterAWhile(int id)
    {
        _world.RunFor(TimeSpan.FromSeconds(10));
        HealthReport? report = null;
        _hosts[id - 1].Post(async void () => report = await _running[id].Node.Health.CheckAsync());
        Assert.True(_world.RunUntil(() => report is not null, TimeSpan.FromSeconds(5)), $"{_world.Failure}");
        return report!.ToText();
    }

    private async void Boot(int id, NodePlatform platform)
    {
        var founders = new Configuration(
            _founders.Select((address, at) => new Member(new NodeId(at + 1), address, MemberRole.Voter)));
        var replica = new ReplicaOptions
        {
            Raft = new RaftOptions { Id = new NodeId(id) },
            FirstStart = id == Joined ? FirstStart.Joins : FirstStart.Founds(founders),
        };
        var controller = await KvServer.StartAsync(
            new KvServerOptions { ClusterId = "shards", Address = $"n{id}", Replica = replica, NodesReturn = true },
            platform);
        _running[id] = await ShardHost.StartAsync(
            controller, new ShardHostOptions { Shards = 4, Replica = replica, Others = _founders });
    }
}
