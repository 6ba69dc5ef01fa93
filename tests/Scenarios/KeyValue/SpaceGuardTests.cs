using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Rpc;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Scenarios.KeyValue.KvCommands;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>A server whose history counts towards its quota.</summary>
public sealed class SpaceGuardTests
{
    [Theory]
    [InlineData(ProtocolVersions.WithEtcdRules, KvReason.NoSpace, 1)]
    [InlineData(ProtocolVersions.WithTraces, KvReason.StoreFull, 0)]
    public void A_full_store_refuses_a_new_write_but_not_a_retry(int protocol, KvReason reason, int alarms)
    {
        var (world, self) = (new SimWorld(seed: 1), new Member(new NodeId(1), "n1", MemberRole.Voter));
        var options = new KvServerOptions
        {
            ClusterId = "sim",
            Address = self.Address,
            Replica = new() { Raft = new() { Id = self.Id }, FirstStart = FirstStart.Founds(new([self])) },
            KeyValue = new() { MaxHistoryBytes = 0, Limits = new() { MaxStoreBytes = 8_000 } },
            Versions = ProtocolVersions.Supported with { Newest = protocol },
        };
        var (replies, store) = (new List<KvReply>(), default(KvStateMachine));
        using var log = new FakeLogger();
        world.AddNode(self.Address, async platform =>
        {
            var server = await KvServer.StartAsync(options, platform with { Logging = log });
            await Task.Delay(TimeSpan.FromSeconds(2), platform.Time);
            var client = (await server.ExecuteAsync(Open(1))).Result.Session!.Client.Value;
            foreach (var number in (ulong[])[1, 1, 2])
                replies.Add(await server.ExecuteAsync(Put("a", new string('.', 4_000), client, number)));
            store = server.StateMachine;
        }).Start();

        world.RunFor(TimeSpan.FromSeconds(3));

        Assert.Equal([KvStatus.Ok, KvStatus.Ok, KvStatus.Rejected], replies.Select(reply => reply.Status));
        Assert.Equal(reason, replies[2].Result.Refusal?.Reason);
        Assert.Equal((2L, 0, alarms), (store!.Revision, store.LeaseCount, store.Alarms.Raised.Count));
        Assert.Single(log.Lines, line => line.Contains($"{replies[2].Result.Refusal}", StringComparison.Ordinal));
    }
}
