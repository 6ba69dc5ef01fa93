using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scenarios.Etcd.Users;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;
using Member = RaftKv.Consensus.Member;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>A server whose history counts towards its quota.</summary>
public sealed class SpaceGuardTests
{
    [Fact]
    public void A_full_store_refuses_a_new_write_but_not_a_retry()
    {
        var (world, self) = (new SimWorld(seed: 1), new Member(new NodeId(1), "n1", MemberRole.Voter));
        var options = new KvServerOptions
        {
            ClusterId = "sim",
            Address = self.Address,
            Replica = new() { Raft = new() { Id = self.Id }, FirstStart = FirstStart.Founds(new([self])) },
            KeyValue = new() { MaxHistoryBytes = 0, Limits = new() { MaxStoreBytes = 8_000 } },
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
        Assert.Equal(KvReason.NoSpace, replies[2].Result.Refusal?.Reason);
        Assert.Equal((2L, 0, 1), (store!.Revision, store.LeaseCount, store.Alarms.Raised.Count));
        Assert.Single(log.Lines, line => line.Contains($"{replies[2].Result.Refusal}", StringComparison.Ordinal));
    }

    [Fact]
    public void A_store_above_its_quota_still_lets_etcd_delete_and_change_the_users() => UsersLab.Run(async lab =>
    {
        await lab.AsRootAsync(new PutRequest { Key = UsersLab.Bytes("a"), Value = UsersLab.Bytes(new('.', 9_000)) });
        lab.Server.Settings.Limits = lab.Server.Limits with { MaxStoreBytes = 1_000 };

        await lab.AsRootAsync(new AuthRoleAddRequest { Name = "new" });
        var deletion = new DeleteRangeRequest { Key = UsersLab.Bytes("a"), PrevKv = true };

        Assert.Single((await lab.AsRootAsync<DeleteRangeResponse>(deletion)).PrevKvs);
    });
}
