using RaftKv.CoreRigs;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Changes the stored users in the ways that only a log of an older release or a snapshot can.</summary>
public sealed class StoredUsersTests
{
    [Fact]
    public void The_permissions_follow_a_transaction_and_the_deletion_of_a_range() => Run(async (_, server, enable) =>
    {
        await WriteAsync(server, KvRequest.Transact(new([], [enable], [])));
        Assert.False(MayStrangerRead(server));

        await WriteAsync(server, KvRequest.DeleteRange(new KvScan()));
        Assert.True(MayStrangerRead(server));
    });

    [Fact]
    public void Unreadable_users_give_nobody_more_and_are_written_back() => Run(async (rig, server, enable) =>
    {
        await WriteAsync(server, enable);

        await WriteAsync(server, KvRequest.Put(UserRules.Key, new byte[] { 0xFF }));

        Assert.False(MayStrangerRead(server));
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        Assert.True(StoredUsers.Parse(server.StateMachine.Read(UserRules.Key)!.Value.Span)?.Enabled);
    });

    [Fact]
    public void The_permissions_follow_a_snapshot() => Run(async (_, server, enable) =>
    {
        var withoutUsers = KvRig.Write(server.StateMachine.Cut());
        await WriteAsync(server, enable);

        var restore = server.StateMachine.BeginRestore();
        restore.Read(withoutUsers);
        restore.Complete();

        Assert.True(MayStrangerRead(server));
    });

    private static bool? MayStrangerRead(KvServer server) =>
        server.Node.Access!.Permits("stranger", KvRequest.Get("k"));

    private static async Task WriteAsync(KvServer server, KvRequest write)
    {
        var session = (await server.ProposeAsync(LabCluster.Command(KvRequest.OpenSession))).Result.Session!;
        await server.ProposeAsync(LabCluster.Command(write) with { ClientId = session.Client });
    }

    private static void Run(Func<Rig, KvServer, KvRequest, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { Etcd = new() };
        await cluster.StartAsync();
        var enabled = StoredUsers.NextValue(new UserStore { Enabled = true }, rig.Platform.Entropy);
        await test(rig, cluster.Leader, KvRequest.Put(UserRules.Key, enabled));
    });
}
