using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>Three servers without the simulator's checks, which would notice the damage first.</summary>
public sealed class StateComparisonTests
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData(Role.Follower, true)]
    [InlineData(Role.Leader, true)]
    [InlineData(Role.Follower, false)]
    public void The_leader_raises_CORRUPT_for_the_member_with_another_state(Role role, bool compares)
    {
        var world = new SimWorld(seed: 1);
        var servers = Start(world, new KvOptions { CompareStatesEvery = compares ? _interval : default });
        world.RunFor(_interval * 3);
        Assert.All(servers, server => Assert.Empty(server.StateMachine.Alarms.Raised));
        var damaged = servers.Find(server => server.Replica.Raft.Role == role)!;

        damaged.StateMachine.BumpRevision(1);
        world.RunFor(_interval * 3);

        KvAlarm[] expected = compares ? [new(KvAlarmKind.Corrupt, (ulong)damaged.Replica.Raft.Id.Value)] : [];
        Assert.All(servers, server => Assert.Equal(expected, server.StateMachine.Alarms.Raised));
        Assert.Null(world.Failure);
    }

    [Fact]
    public void Of_two_members_that_differ_neither_is_named()
    {
        var world = new SimWorld(seed: 1);
        var servers = Start(world, new KvOptions { CompareStatesEvery = _interval });
        world.RunFor(_interval * 3);
        var leader = servers.Find(server => server.Replica.Raft.Role == Role.Leader)!;
        world.Nodes[leader.Replica.Raft.Id.Value % 3].Crash(isPowerLoss: false);

        leader.StateMachine.BumpRevision(1);
        world.RunFor(_interval * 3);

        Assert.Equal([new KvAlarm(KvAlarmKind.Corrupt, 0)], leader.StateMachine.Alarms.Raised);
    }

    [Fact]
    public void A_leader_that_is_damaged_between_two_answers_blames_no_follower()
    {
        var world = new SimWorld(seed: 1);
        var servers = Start(world, new KvOptions { CompareStatesEvery = _interval });
        world.RunFor(_interval * 3);
        var leader = servers.Find(server => server.Replica.Raft.Role == Role.Leader)!;
        var id = leader.Replica.Raft.Id.Value;
        var slow = world.Nodes[id % 3];
        var quick = servers.Find(server => server != leader && server.Node.Options.Address != slow.Name)!;
        var connections = quick.Node.Rpc.Accepted.Counts;
        slow.Pause();
        Assert.True(world.RunUntil(() => quick.Node.Rpc.Accepted.Counts != connections, _interval * 2));
        world.RunFor(TimeSpan.FromMilliseconds(20));

        leader.StateMachine.BumpRevision(1);
        slow.Resume();
        world.RunFor(_interval * 3);

        Assert.Equal([new KvAlarm(KvAlarmKind.Corrupt, (ulong)id)], leader.StateMachine.Alarms.Raised);
    }

    private static List<KvServer> Start(SimWorld world, KvOptions options)
    {
        var servers = new List<KvServer>();
        var founders = new Configuration(
            Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));
        foreach (var member in founders.Members)
        {
            var server = new KvServerOptions
            {
                ClusterId = "sim",
                Address = member.Address,
                Replica = new() { Raft = new() { Id = member.Id }, FirstStart = FirstStart.Founds(founders) },
                KeyValue = options,
            };
            world.AddNode(member.Address, async platform => servers.Add(await KvServer.StartAsync(server, platform)))
                .Start();
        }

        return servers;
    }
}
