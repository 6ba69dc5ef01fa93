using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.Scenarios.Server;

/// <summary>Servers of two releases form one cluster. Nobody writes what the older release cannot read.</summary>
public sealed class MixedVersionTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);
    private static readonly ProtocolVersions _old = new(1, 1);

    private static readonly Configuration _members = new(Enumerable.Range(1, 3).Select(id =>
        new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));

    private readonly SimWorld _world = new(1);
    private readonly KvServer?[] _servers = new KvServer?[3];
    private readonly ProtocolVersions[] _versions = [_old, _old, _old];

    [Fact]
    public void New_commands_are_written_only_after_the_last_server_was_upgraded()
    {
        foreach (var member in _members.Members)
            _world.AddNode(member.Address, platform => _ = StartAsync(member, platform)).Start();
        for (var upgraded = 0; upgraded < 3; upgraded++)
        {
            Write();
            _world.RunFor(_patience);
            Assert.Equal([4], CommandVersions());
            Assert.All(_servers, server => Assert.False(server!.StateMachine.HasHistory));

            _versions[upgraded] = ProtocolVersions.Supported;
            _world.Nodes[upgraded].Crash(isPowerLoss: true);
            _servers[upgraded] = null;
            _world.Nodes[upgraded].Start();
            Until(() => _servers[upgraded] is not null);
        }

        Until(() => _servers.All(server => server!.StateMachine.HasHistory));
        Write();
        Assert.Equal([4, 8], CommandVersions());
    }

    [Fact]
    public void Rules_of_etcd_apply_only_after_the_last_server_was_upgraded_and_never_to_a_Clerk()
    {
        Array.Fill(_versions, new ProtocolVersions(1, ProtocolVersions.WithTraces));
        foreach (var member in _members.Members)
            _world.AddNode(member.Address, platform => _ = StartAsync(member, platform)).Start();
        Until(() => _servers.All(server => server?.StateMachine.HasHistory == true));
        for (var upgraded = 0; upgraded < 3; upgraded++)
        {
            Assert.True(Execute(Nested($"a{upgraded}", "unwritten") with { IsOfEtcd = true }).Result.Succeeded);
            var early = Execute(Nested("b", "b") with { IsOfEtcd = true });
            Assert.Equal(KvStatus.Busy, early.Status);
            Assert.DoesNotContain(6, CommandVersions());

            _versions[upgraded] = ProtocolVersions.Supported;
            _world.Nodes[upgraded].Crash(isPowerLoss: true);
            _servers[upgraded] = null;
            _world.Nodes[upgraded].Start();
            _world.RunFor(_patience);
        }

        Assert.True(Execute(Nested("b", "b") with { IsOfEtcd = true }).Result.Results![1].Succeeded);
        Assert.False(Execute(Nested("c", "c")).Result.Results![1].Succeeded);
        _world.RunFor(_patience);
        Assert.Contains(6, CommandVersions());
        Assert.All(_servers, server => Assert.NotNull(server!.StateMachine.Read("b was absent")));
        Assert.Single(_servers.Select(server => server!.StateMachine.StateHash).Distinct());
    }

    [Fact]
    public void All_keys_and_lease_ids_can_be_used_only_after_the_last_server_was_upgraded()
    {
        Array.Fill(_versions, new ProtocolVersions(1, ProtocolVersions.WithEtcdRules));
        foreach (var member in _members.Members)
            _world.AddNode(member.Address, platform => _ = StartAsync(member, platform)).Start();
        Until(() => _servers.All(server => server?.StateMachine.HasHistory == true));
        var lowKey = KvRequest.Put("\0", default) with { IsOfEtcd = true };
        var lease = KvRequest.GrantLease(TimeSpan.FromHours(1), -1) with { IsOfEtcd = true };
        var everything = new KvScan { From = "\0" }.WithoutInternalKeys();
        var deleteAll = KvRequest.DeleteRange(everything) with { IsOfEtcd = true };
        for (var upgraded = 0; upgraded < 3; upgraded++)
        {
            Assert.Equal(KvStatus.Busy, Execute(lowKey).Status);
            Assert.Equal(KvStatus.Busy, Execute(lease).Status);
            Execute(KvRequest.Put("a", default));
            Assert.Equal(1, Execute(deleteAll).Result.Page!.Count);
            Assert.DoesNotContain(7, CommandVersions());

            _versions[upgraded] = ProtocolVersions.Supported;
            _world.Nodes[upgraded].Crash(isPowerLoss: true);
            _servers[upgraded] = null;
            _world.Nodes[upgraded].Start();
            _world.RunFor(_patience);
        }

        Assert.Equal(KvStatus.Ok, Execute(lowKey).Status);
        Assert.Equal(KvStatus.Ok, Execute(lease).Status);
        Assert.Equal(1, Execute(deleteAll).Result.Page!.Count);
        _world.RunFor(_patience);
        Assert.Contains(7, CommandVersions());
        Assert.Single(_servers.Select(server => server!.StateMachine.StateHash).Distinct());
    }

    /// <summary>Puts a key. An inner transaction then asks whether a key is absent.</summary>
    private static KvRequest Nested(string written, string compared)
    {
        var inner = new KvTransaction([new(compared, null)], [KvRequest.Put($"{compared} was absent", default)], []);
        return KvRequest.Transact(new([], [KvRequest.Put(written, default), KvRequest.Transact(inner)], []));
    }

    private KvReply Execute(KvRequest request)
    {
        Until(() => Leader() >= 0);
        var leader = Leader();
        KvReply? reply = null;
        _world.Nodes[leader].Post(async () =>
        {
            var session = (await _servers[leader]!.ExecuteAsync(Open(1))).Result.Session!.Client;
            reply = await _servers[leader]!.ExecuteAsync(Of(request, session.Value));
        });
        Until(() => reply is not null);
        return reply!;
    }

    private async Task StartAsync(Member member, NodePlatform platform)
    {
        var index = member.Id.Value - 1;
        var node = new RaftNode(
            new() { ClusterId = "mixed", Id = member.Id, Address = member.Address, Versions = _versions[index] },
            platform);
        var replica = new ReplicaOptions
        {
            Raft = new() { Id = member.Id },
            FirstStart = FirstStart.Founds(_members),
        };
        _servers[index] = await KvServer.StartAsync(node, GroupId.First, replica, new KvOptions());
    }

    private void Write()
    {
        Until(() => Leader() >= 0);
        var leader = Leader();
        KvReply? reply = null;
        _world.Nodes[leader].Post(async () => reply = await _servers[leader]!.ExecuteAsync(Open(1)));
        Until(() => reply is not null);
        Assert.Equal(KvStatus.Ok, reply!.Status);
    }

    private int Leader() => Array.FindIndex(
        _servers, server => server?.Replica.Raft is { Role: Role.Leader } raft
            && raft.Log.TermAt(raft.CommitIndex) == raft.Term);

    /// <summary>The versions of all commands in the logs.</summary>
    private int[] CommandVersions()
    {
        var versions = new SortedSet<int>();
        foreach (var log in _servers.Select(server => server!.Replica.Raft.Log))
        {
            for (var index = log.FirstIndex; index <= log.LastIndex; index = index.Next)
            {
                if (log[index] is { Kind: EntryKind.Command } entry)
                    versions.Add(entry.Data.Span[0]);
            }
        }

        return [.. versions];
    }

    private void Until(Func<bool> holds) => Assert.True(_world.RunUntil(holds, _patience), $"{_world.Failure}");
}
